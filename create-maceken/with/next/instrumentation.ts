// Starts the node with the server, so that timers and suspended calls do not wait for a request.
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { node } = await import("./node.ts");
    node.started().catch((error: unknown) => {
      console.error(error);
      // A supervisor must notice. In development, each call tries again.
      if (process.env.NODE_ENV === "production") process.exit(1);
    });
  }
}
