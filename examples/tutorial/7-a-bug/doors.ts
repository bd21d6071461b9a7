const doors: Record<string, string> = { A: "left", B: "left", C: "right" };

export const doorOf = (seat: string) => doors[seat[0]!]!.toUpperCase();
