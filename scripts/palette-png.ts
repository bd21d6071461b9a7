/**
 * Shrinks a screenshot by reducing it to 256 colours (greedy quantisation). That suits text on plain backgrounds,
 * but not photographs. It reads only the PNG that Chromium writes: 8-bit RGB without interlacing.
 */
import assert from "node:assert/strict";
import { crc32, deflateSync, inflateSync } from "node:zlib";

const maxColours = 256;

export function withPalette(png: Buffer): Buffer {
  const header = Buffer.from(png.subarray(16, 29));
  assert.deepEqual([...header.subarray(8)], [8, 2, 0, 0, 0], "the picture is not 8-bit RGB without interlacing");
  const width = header.readUInt32BE(0);
  const pixels = pixelsOf(png, width);
  const counts = new Map<number, number>();
  for (const colour of pixels) counts.set(colour, (counts.get(colour) ?? 0) + 1);
  const palette = paletteOf(counts);
  const indexes = new Map(Array.from(counts.keys(), (colour) => [colour, nearest(palette, colour)]));
  // Each row begins with the number of its filter, which stays 0 for none.
  const rows = Buffer.alloc(pixels.length + pixels.length / width);
  for (const [at, colour] of pixels.entries()) rows[at + Math.floor(at / width) + 1] = indexes.get(colour)!;
  const indexedColourType = 3;
  header[9] = indexedColourType;
  return Buffer.concat([
    png.subarray(0, 8),
    chunk("IHDR", header),
    chunk("PLTE", Buffer.from(palette.flatMap(channelsOf))),
    chunk("IDAT", deflateSync(rows, { level: 9 })),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

/** Returns each pixel as 0xRRGGBB. */
function pixelsOf(png: Buffer, width: number): number[] {
  const compressed: Buffer[] = [];
  for (let at = 8; at < png.length; at += 12 + png.readUInt32BE(at))
    if (png.toString("latin1", at + 4, at + 8) === "IDAT")
      compressed.push(png.subarray(at + 8, at + 8 + png.readUInt32BE(at)));
  const data = inflateSync(Buffer.concat(compressed));
  const pixels: number[] = [];
  let above: Buffer = Buffer.alloc(3 * width);
  for (let at = 0; at < data.length; at += 1 + 3 * width) {
    const row = data.subarray(at + 1, at + 1 + 3 * width);
    for (let i = 0; i < row.length; i++)
      row[i] = row[i]! + predicted(data[at]!, i < 3 ? 0 : row[i - 3]!, above[i]!, i < 3 ? 0 : above[i - 3]!);
    for (let i = 0; i < row.length; i += 3) pixels.push(row.readUIntBE(i, 3));
    above = row;
  }
  return pixels;
}

/** PNG has five filters: none, left, up, average and Paeth. */
function predicted(filter: number, left: number, up: number, upLeft: number): number {
  if (filter < 4) return [0, left, up, (left + up) >> 1][filter]!;
  const error = (value: number): number => Math.abs(left + up - upLeft - value);
  return [left, up, upLeft].reduce((best, value) => (error(value) < error(best) ? value : best));
}

function channelsOf(colour: number): number[] {
  return [colour >> 16, (colour >> 8) & 255, colour & 255];
}

function squaredDistance(a: number, b: number): number {
  const others = channelsOf(b);
  return channelsOf(a).reduce((sum, value, i) => sum + (value - others[i]!) ** 2, 0);
}

/** Adds the colour with the largest error, again and again. The most frequent colours alone would turn a single red word grey. */
function paletteOf(counts: ReadonlyMap<number, number>): number[] {
  const errors = Array.from(counts, ([colour, count]) => ({ colour, count, error: count * 3 * 256 ** 2 }));
  const palette: number[] = [];
  while (palette.length < Math.min(maxColours, counts.size)) {
    const { colour } = errors.reduce((worst, each) => (each.error > worst.error ? each : worst));
    palette.push(colour);
    for (const each of errors) each.error = Math.min(each.error, each.count * squaredDistance(each.colour, colour));
  }
  return palette;
}

function nearest(palette: readonly number[], colour: number): number {
  const distances = palette.map((each) => squaredDistance(each, colour));
  return distances.indexOf(Math.min(...distances));
}

function chunk(type: string, data: Buffer): Buffer {
  const bytes = Buffer.alloc(12 + data.length);
  bytes.writeUInt32BE(data.length);
  bytes.write(type, 4, "latin1");
  data.copy(bytes, 8);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
  return bytes;
}
