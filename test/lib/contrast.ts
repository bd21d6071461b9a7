/** Measures the contrast of a page's texts, by the formula of WCAG 2. */
import type { Browser } from "./browser.ts";

// A canvas composes the colours, whatever their notation is.
const measure = `{
  const pen = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const probe = document.body.appendChild(Object.assign(document.createElement("i"), { style: "color: Canvas" }));
  const canvas = getComputedStyle(probe).color;
  probe.remove();
  function paint(fillStyle, globalAlpha) {
    Object.assign(pen, { fillStyle, globalAlpha }).fillRect(0, 0, 1, 1);
    const [r, g, b] = [...pen.getImageData(0, 0, 1, 1).data].map((byte) => byte / 255)
      .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  }
  [...document.body.querySelectorAll("*")].flatMap((element) => {
    const text = [...element.childNodes].map((node) => (node.nodeType === 3 ? node.data : "")).join("").trim();
    const isInactive = element.closest(":disabled, [aria-disabled=true], [aria-busy=true]");
    if (!text || isInactive || !element.checkVisibility({ visibilityProperty: true })) return [];
    const styles = [];
    for (let at = element; at; at = at.parentElement) styles.unshift(getComputedStyle(at));
    let [back, opacity] = [paint(canvas, 1), 1];
    for (const style of styles) back = paint(style.backgroundColor, (opacity *= style.opacity));
    const front = paint(styles.at(-1).color, opacity);
    const ratio = Math.max(front, back) / Math.min(front, back);
    return ratio < 4.5 ? text.slice(0, 40) + ": " + ratio.toFixed(1) : [];
  });
}`;

/** The visible texts whose contrast is below 4.5, in light mode and in dark mode. Inactive controls are exempt. Leaves the dark mode on. */
export async function faintTexts(browser: Browser): Promise<string[]> {
  const found: string[] = [];
  for (const mode of ["light", "dark"]) {
    await browser.prefersDark(mode === "dark");
    await browser.evaluate(`document.getAnimations().forEach((each) => each.cancel())`);
    found.push(...(await browser.evaluate<string[]>(measure)).map((text) => `${mode} ${text}`));
  }
  return found;
}
