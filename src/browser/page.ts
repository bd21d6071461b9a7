/** The browser's globals that this room uses. All of them are missing while a server renders the page, and in tests. */
interface Page {
  readonly document?: { readonly hidden: boolean; readonly cookie: string; hasFocus(): boolean };
  readonly BroadcastChannel?: new (name: string) => WindowChannel;
  readonly localStorage: Record<string, string>;
  readonly sessionStorage: Record<string, string>;
  /** The event whose listener is running. */
  readonly event?: { readonly type: string; readonly target: object };
  readonly navigator: {
    /** Only with HTTPS, and on localhost. */
    readonly locks?: {
      request<T>(name: string, options: { ifAvailable: true }, use: (lock: unknown) => T): Promise<Awaited<T>>;
    };
  };
  addEventListener?(event: string, listener: () => void): void;
}

export interface WindowChannel {
  onmessage: () => void;
  postMessage(message: unknown): void;
}

export const page = globalThis as unknown as Page;

/** False outside of a browser, and where the browser blocks site data. */
export function hasStorage(): boolean {
  try {
    return !!page.document && !!page.localStorage;
  } catch {
    return false;
  }
}
