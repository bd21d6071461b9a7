// A live page can put a control under the pointer just before a click. So a control with the class "steady" ignores the pointer for a moment
// after it has appeared or moved, and has `aria-disabled` during that time. Keys always work, because the focus stays on its control.
const settleMs = 700;
const known = new WeakMap();

function measure(isChange) {
  for (const control of document.querySelectorAll(".steady")) {
    const { x, y } = control.getBoundingClientRect();
    const state = known.get(control) ?? {};
    const hasStayed = Math.abs(x - state.x) < 2 && Math.abs(y - state.y) < 2;
    known.set(control, Object.assign(state, { x, y }));
    if (hasStayed || !isChange) continue;
    state.readyAt = performance.now() + settleMs;
    control.setAttribute("aria-disabled", "true");
    clearTimeout(state.timer);
    state.timer = setTimeout(() => control.removeAttribute("aria-disabled"), settleMs);
  }
}

function ignoreEarlyClick(event) {
  const state = known.get(event.target.closest?.(".steady"));
  const isEarly = event.detail > 0 && event.timeStamp < state?.readyAt;
  if (!isEarly) return;
  event.preventDefault();
  event.stopPropagation();
}

const changes = { subtree: true, childList: true, characterData: true, attributeFilter: ["class", "hidden", "open"] };
new MutationObserver(() => measure(true)).observe(document.body, changes);
// When the user scrolls, a move is no surprise.
for (const type of ["scroll", "resize"]) addEventListener(type, () => measure(false), true);
addEventListener("click", ignoreEarlyClick, true);
