// Adds local times, automatic refresh and copy buttons. Every page also works without this script.
"use strict";

const refreshInterval = 4000; // milliseconds
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const announce = (text) => { document.getElementById("news").textContent = text; };

// The server formats times in the zone of this cookie, so the first page in a new zone loads twice.
function reportZone() {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const cookie = `notifier-zone=${zone}`;
  const isStored = () => document.cookie.split("; ").includes(cookie);
  if (isStored()) return;
  document.cookie = `${cookie}; path=/; max-age=31536000; samesite=lax`;
  const showsOtherZone = document.body.matches(".shell") && document.body.dataset.zone !== zone;
  const showsResult = document.querySelector(".note, .problem:not([hidden])") !== null;
  if (isStored() && showsOtherZone && !showsResult) location.reload();
}

// Keep the URL shareable: drop the one-time confirmation and empty filters.
const pageURL = new URL(location.href);
pageURL.search = new URLSearchParams([...pageURL.searchParams].filter(([name, value]) => name !== "note" && value !== ""));
if (!pageURL.searchParams.has("day")) pageURL.searchParams.delete("zone");
history.replaceState(null, "", pageURL);
reportZone();

// On a phone, open filters would push the results off the screen. The page names the active ones instead.
if (matchMedia("(max-width: 40rem)").matches) document.getElementById("filters")?.removeAttribute("open");

// Browsers do not send a link's anchor to the server, so carry it through the sign-in.
const nextPage = document.querySelector("input[name=next]");
if (nextPage && !nextPage.value.includes("#")) nextPage.value += location.hash;
const redirectLink = document.getElementById("continue");
if (redirectLink && location.hash) location.replace(redirectLink.href + location.hash);

// inUse reports whether the user has opened a form or selected text in a region.
function inUse(region) {
  const selection = getSelection();
  return region.querySelector(".action[open]") !== null || (!selection.isCollapsed && region.contains(selection.anchorNode));
}

// A row is an element with an action. Its data-row attribute identifies it across refreshes.
const describeRow = (row) => `${row.dataset.row} at ${Math.round(row.getBoundingClientRect().top)}`;

// watchTargetRows returns a function that reports whether a row under the pointer or the focus has moved or gone.
function watchTargetRows() {
  const isTarget = (row) => row.matches(":hover") || row.contains(document.activeElement);
  const targets = all("[data-row]").filter(isTarget).map(describeRow);
  return () => targets.some((target) => !all("[data-row]").map(describeRow).includes(target));
}

// saveFocus returns a function that focuses the same control after the region's content was replaced.
function saveFocus(region) {
  const focused = document.activeElement;
  if (!region.contains(focused)) return () => {};
  const key = focused.closest("[data-row]")?.dataset.row;
  const isSameKind = (control) => control.closest("[data-row]")?.dataset.row === key &&
    (!control.matches("button, .action summary") || control.textContent === focused.textContent);
  const candidates = () => all(focused.tagName, region).filter(isSameKind);
  const index = candidates().indexOf(focused);
  return () => candidates()[index]?.focus({ preventScroll: true });
}

// replaceRegion swaps a region's content, and preserves focus, scrolling and open sections. If that moves a row that
// the user is about to act on, it restores the old content before the browser paints, and returns false.
function replaceRegion(region, next, targetMoved) {
  const restoreFocus = saveFocus(region);
  const sections = () => all("details:not(.action)", region);
  const open = sections().map((d) => d.open);
  const scrolled = all(".scroll", region).map((s) => s.scrollLeft);
  const previous = [...region.childNodes];
  const top = scrollY;
  region.replaceChildren(...next.childNodes);
  sections().forEach((d, i) => { d.open = open[i] ?? d.open; });
  const moved = targetMoved();
  if (moved) {
    region.replaceChildren(...previous);
    scrollTo({ top });
  }
  all(".scroll", region).forEach((s, i) => { s.scrollLeft = scrolled[i] ?? 0; });
  restoreFocus();
  return !moved;
}

// rendered holds the HTML that the server last sent for each live region.
const rendered = new Map(all("[data-live]").map((region) => [region.id, region.innerHTML]));

// updateRegions applies a fresh copy of the page, and reports whether every region is current.
function updateRegions(page) {
  const regions = all("[data-live]", page);
  if (regions.length !== rendered.size || regions.some((next) => !rendered.has(next.id))) {
    // The structure has changed, for example after a redrive.
    if (!inUse(document.body)) location.reload();
    return false;
  }
  const targetMoved = watchTargetRows();
  const notice = document.getElementById("deferred");
  notice.hidden = true;
  let complete = true;
  for (const next of regions) {
    const region = document.getElementById(next.id);
    const html = next.innerHTML;
    if (html === rendered.get(next.id)) continue;
    const headline = () => region.querySelector("[data-announce]")?.textContent ?? "";
    const before = headline();
    if (inUse(region)) {
      complete = false;
      continue;
    }
    if (!replaceRegion(region, next, targetMoved)) {
      complete = false;
      notice.hidden = false;
      continue;
    }
    rendered.set(next.id, html);
    // Screen readers announce a new status, but not a new count or age.
    if (headline().replace(/\d+/g, "") !== before.replace(/\d+/g, "")) announce(headline());
  }
  document.dispatchEvent(new Event("refreshed"));
  return complete;
}

let refreshedAt = Date.now();

async function refresh() {
  const warning = document.getElementById("stale");
  const updated = document.getElementById("updated");
  let problem = "The server is not responding.";
  try {
    const response = await fetch(pageURL, { headers: { "Notifier-Part": "main" }, signal: AbortSignal.timeout(20000) });
    if (response.status === 401) {
      location.reload();
      return;
    }
    if (!response.ok) {
      problem = `The server returned status ${response.status}.`;
      throw new Error(problem);
    }
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const complete = updateRegions(page);
    refreshedAt = Date.now();
    if (complete) updated.textContent = page.getElementById("updated").textContent;
    warning.hidden = true;
  } catch {
    if (Date.now() - refreshedAt > 3 * refreshInterval && warning.hidden) {
      warning.textContent = `${problem} This page was last updated at ${updated.textContent}.`;
      warning.hidden = false;
    }
  }
}

if (rendered.size > 0) {
  const toggle = document.getElementById("auto-refresh");
  setTimeout(async function tick() {
    if (toggle.checked && !document.hidden) await refresh();
    setTimeout(tick, refreshInterval);
  }, refreshInterval);
  document.querySelector("#deferred button").addEventListener("click", () => location.reload());
  toggle.parentElement.hidden = false;
  toggle.checked = sessionStorage.getItem("auto-refresh") !== "false";
  toggle.addEventListener("change", () => sessionStorage.setItem("auto-refresh", toggle.checked));
}

// A second click would abort the first request, and replace its confirmation with "already done".
const doubleClickTime = 3000; // milliseconds
const submittedAt = new WeakMap();
document.addEventListener("submit", (event) => {
  if (event.target.method !== "post") return;
  if (event.timeStamp - submittedAt.get(event.target) < doubleClickTime) event.preventDefault();
  else submittedAt.set(event.target, event.timeStamp);
});

// A click anywhere in a row opens its notification, unless it follows another link or ends a selection.
document.addEventListener("click", ({ target, ctrlKey, metaKey }) => {
  const link = target.closest(".notifications tr")?.querySelector(".open");
  if (!link || target.closest("a") || !getSelection().isCollapsed) return;
  if (ctrlKey || metaKey) window.open(link.href);
  else link.click();
});

// copyText copies an element's text. If it cannot, it leaves the text selected.
async function copyText(source) {
  try {
    await navigator.clipboard.writeText(source.textContent);
  } catch {
    // The clipboard API requires HTTPS or localhost.
    getSelection().selectAllChildren(source);
    if (!document.execCommand("copy")) return false;
    getSelection().removeAllRanges();
  }
  return true;
}

document.addEventListener("click", async ({ target }) => {
  if (!target.matches(".copy")) return;
  target.textContent = await copyText(target.previousElementSibling) ? "Copied" : "Selected";
  announce(target.textContent);
  setTimeout(() => { target.textContent = "Copy"; }, 1500);
});
