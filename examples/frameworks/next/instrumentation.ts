export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { node } = await import("./lib/node");
    node.started().catch(console.error); // if it fails, each call tries again
  }
}
