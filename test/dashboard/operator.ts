/** An operator at a real browser, who reads the dashboard and uses its mouse and keyboard. */
import { after } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { until } from "../lib/until.ts";

const program = findBrowser();
export const skip = program === undefined && process.env["CI"] === undefined && "there is no Chromium";

interface Point {
  readonly x: number;
  readonly y: number;
}

export class Operator {
  readonly browser: Browser;

  private constructor(browser: Browser) {
    this.browser = browser;
  }

  /** The browser is closed with the test that calls this. */
  static async visit(url: string, width = 1_200): Promise<Operator> {
    const browser = await Browser.start(program!, { width, height: 800 });
    after(() => browser.close());
    await browser.visit(url);
    return new Operator(browser);
  }

  text(selector = "#page"): Promise<string> {
    return this.browser.evaluate(`document.querySelector(${JSON.stringify(selector)})?.innerText ?? ""`);
  }

  /** Waits until the page shows the text, and returns all that it shows. */
  async sees(pattern: RegExp, selector?: string): Promise<string> {
    let seen = "";
    const isSeen = async (): Promise<boolean> => pattern.test((seen = await this.text(selector)));
    await until(String(pattern), isSeen, () => seen);
    return seen;
  }

  async open(view: string, query: Record<string, string> = {}): Promise<void> {
    await this.browser.evaluate(`new Promise((done) => {
      location.hash = ${JSON.stringify(`${view}?${new URLSearchParams(query)}`)};
      requestAnimationFrame(() => requestAnimationFrame(done));
    })`);
  }

  async reload(): Promise<void> {
    const url = await this.browser.evaluate<string>("location.href");
    await this.browser.visit("about:blank");
    await this.browser.visit(url);
  }

  /** Waits for the first visible element whose name matches, and returns what `use` makes of `element`. */
  async #with<T>(selector: string, name: RegExp, use: string): Promise<T> {
    let result: T | undefined;
    const find = `[...document.querySelectorAll(${JSON.stringify(selector)})].find((each) =>
      each.checkVisibility({ visibilityProperty: true }) && each.ariaDisabled !== "true" && ${name}.test(each.ariaLabel ?? each.textContent))`;
    const isFound = async (): Promise<boolean> =>
      (result = await this.browser.evaluate(`{ const element = ${find}; element && (${use}) }`)) !== undefined;
    await until(`${selector} ${name}`, isFound);
    return result!;
  }

  locate(selector: string, name: RegExp): Promise<Point> {
    const centre = "(({ x, y, width, height }) => ({ x: x + width / 2, y: y + height / 2 }))";
    return this.#with(selector, name, `${centre}(element.getBoundingClientRect())`);
  }

  /** Uses a control as the keyboard does, so the mouse stays where it is. */
  async press(selector: string, name: RegExp): Promise<void> {
    await this.#with(selector, name, "element.click(), true");
  }

  /** Fills the field with this label, and submits its form if it has one. */
  async enter(label: RegExp, text: string): Promise<void> {
    const fill = `Object.assign(element.control, { value: ${JSON.stringify(text)} }).focus()`;
    const send = `element.control.dispatchEvent(new Event("input")), element.control.form?.requestSubmit()`;
    await this.#with("label", label, `${fill}, ${send}, true`);
  }
}
