/**
 * Formats a BigInt in decimal. Converting a huge one would take V8 seconds, so only its first hexadecimal digits are
 * shown.
 */
export function bigintText(value: bigint): string {
  if (BigInt.asIntN(decimalBits, value) === value) return String(value);
  const digits = value.toString(16);
  return `${digits.slice(0, 40)}… (${digits.length} hexadecimal digits)`;
}

const decimalBits = 32_768;
