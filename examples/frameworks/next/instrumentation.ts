export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { node } = await import("./lib/node");
    node.started().catch((error: unknown) => {
      console.error(error);
      // A supervisor must notice. In development, each call tries again.
      if (process.env.NODE_ENV === "production") process.exit(1);
    });
  }
}
