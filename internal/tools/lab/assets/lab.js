// Optional enhancement: runs a scenario and shows new results without reloading the page.
"use strict";

const main = document.getElementById("main"), announcement = document.getElementById("announcement");
const pollInterval = 400, notResponding = "The lab is not responding. Check that the demo is still running.";
let running = false;

async function parsePage(response) {
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

// updateResults replaces only the results that changed, so the form keeps its selection and its focus.
function updateResults(page) {
  const latest = page.querySelectorAll("[data-live]");
  main.querySelectorAll("[data-live]").forEach((shown, i) => {
    if (!shown.isEqualNode(latest[i])) shown.replaceWith(latest[i]);
  });
}

// followProgress polls the page until the server has filled the table.
async function followProgress() {
  for (let progress; (progress = main.querySelector("[data-poll]")); ) {
    const page = await parsePage(await fetch(progress.dataset.poll));
    // A form's response may have replaced the page with another scenario in the meantime.
    if (progress.isConnected) updateResults(page);
    await new Promise((resolve) => setTimeout(resolve, pollInterval));
  }
  if (!main.querySelector("td.dim")) announcement.textContent ||= "All scenarios finished";
}

if (main.querySelector("[data-poll]")) followProgress().catch(() => showError(notResponding));

// showError displays a message above the form.
function showError(text) {
  main.querySelector(":scope > .problem")?.remove();
  const p = document.createElement("p");
  p.className = "problem";
  p.setAttribute("role", "alert");
  p.textContent = text;
  main.querySelector("nav").before(p);
}

document.addEventListener("submit", async (event) => {
  event.preventDefault();
  if (running) return;
  running = true;
  const form = event.target, button = form.querySelector("button"), label = button.textContent;
  button.setAttribute("aria-disabled", "true");
  button.textContent = "Running: this takes a few seconds…";
  announcement.textContent = "Running";
  try {
    const response = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
    const page = await parsePage(response);
    main.replaceChildren(...page.getElementById("main").childNodes);
    document.title = page.title;
    if (response.ok) history.replaceState(null, "", response.url);
    main.querySelector(`form[action="${form.getAttribute("action")}"] button`).focus({ preventScroll: true });
    const runAll = form.className === "run-all";
    main.querySelector(response.ok ? (runAll ? "#all" : "#result") : ".problem").scrollIntoView({ block: "nearest" });
    announcement.textContent = runAll ? "All scenarios finished" : [...main.querySelectorAll("[data-outcome]")].map((e) => e.dataset.outcome).join(", ");
  } catch {
    showError(notResponding);
    announcement.textContent = "";
    button.removeAttribute("aria-disabled");
    button.textContent = label;
  }
  running = false;
});
