/** A node's metrics by their names without `maceken_`, each summed over its labels. */
export type Metrics = ReadonlyMap<string, number>;

export async function metricsIn(response: Response): Promise<Metrics> {
  const sums = new Map<string, number>();
  for (const [, name, value] of (await response.text()).matchAll(/^maceken_(\w+)(?:\{.*\})? (\S+)$/gm))
    sums.set(name!, (sums.get(name!) ?? 0) + Number(value));
  return sums;
}

export async function fetchMetrics(port: number): Promise<Metrics> {
  return metricsIn(await fetch(`http://127.0.0.1:${port}/metrics`, { headers: { connection: "close" } }));
}
