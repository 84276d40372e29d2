// Optional enhancement: runs a scenario without reloading the page.
"use strict";

const main = document.getElementById("main"), announcement = document.getElementById("announcement");
let running = false;

// showError displays a message above the form.
function showError(text) {
  main.querySelector(".problem")?.remove();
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
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    main.replaceChildren(...page.getElementById("main").childNodes);
    document.title = page.title;
    if (response.ok) history.replaceState(null, "", response.url);
    main.querySelector(`form[action="${form.getAttribute("action")}"] button`).focus({ preventScroll: true });
    const runAll = form.className === "run-all";
    main.querySelector(runAll ? "#all" : "#result")?.scrollIntoView({ block: "nearest" });
    announcement.textContent = runAll ? "All scenarios finished" : [...main.querySelectorAll("[data-outcome]")].map((e) => e.dataset.outcome).join(", ");
  } catch {
    showError("The lab is not responding. Check that the demo is still running.");
    announcement.textContent = "";
    button.removeAttribute("aria-disabled");
    button.textContent = label;
  }
  running = false;
});
