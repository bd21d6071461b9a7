/**
 * Ignores a click that was aimed at another button: one that has just left that spot, because the page has changed, or
 * that was clicked there a moment ago. Keys always work, because the focus stays on its button.
 */
const settleMs = 700;

interface Spot {
  readonly name: string;
  readonly box: DOMRect;
}

let spots: readonly Spot[] = [];
const leftSpots = new Set<Spot>();

/** The name of a button in a row has the ID of that row. */
function spotOf(control: Element): Spot {
  return { name: control.ariaLabel ?? control.textContent, box: control.getBoundingClientRect() };
}

function noteLeft(spot: Spot): void {
  leftSpots.add(spot);
  setTimeout(() => leftSpots.delete(spot), settleMs);
}

function measure(isChange: boolean): void {
  const before = spots;
  spots = Array.from(document.querySelectorAll("main button"), spotOf);
  for (const spot of isChange ? before : [])
    if (!spots.some(({ name, box }) => name === spot.name && box.x === spot.box.x && box.y === spot.box.y))
      noteLeft(spot);
}

function checkClick(event: MouseEvent): void {
  const { target, detail, x, y } = event;
  const control = detail === 0 ? null : (target as Element).closest("main :is(button, a, summary)");
  if (control === null) return;
  const spot = spotOf(control);
  const isThere = ({ box }: Spot): boolean => x >= box.left && x <= box.right && y >= box.top && y <= box.bottom;
  if ([...leftSpots].some((left) => left.name !== spot.name && isThere(left))) {
    event.preventDefault();
    event.stopPropagation();
  } else if (control.matches("button")) noteLeft(spot);
}

export function steadyClicks(): void {
  new MutationObserver(() => measure(true)).observe(document.body, {
    subtree: true,
    childList: true,
    characterData: true,
  });
  // What the user has moved is no surprise.
  for (const type of ["scroll", "resize", "toggle"]) addEventListener(type, () => measure(false), true);
  addEventListener("click", checkClick, true);
}
