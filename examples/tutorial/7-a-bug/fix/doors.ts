export const doorOf = (seat: string) => (seat < "C" ? "LEFT" : "RIGHT");
