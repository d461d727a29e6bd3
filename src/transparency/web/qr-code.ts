/** Links as QR codes: drawn for another person to scan, and read from a picture that this person took. */
import encodeQR from 'qr';
import decodeQR from 'qr/decode.js';
import { fail } from '#protocol/base';

/**
 * Pictures are scaled down to this many pixels per side, because a QR code needs fewer than a photograph has.
 */
const SIDE_MAX = 1200;
const READING_MS = 3000;

/** Draws a QR code, dark on white in every colour scheme, because not all scanners read inverted codes. */
export function drawQrCode(text: string): SVGElement {
  const modules = encodeQR(text, 'raw', { ecc: 'low', border: 3 });
  const [svg, background, code] = ['svg', 'rect', 'path'].map((name) =>
    document.createElementNS('http://www.w3.org/2000/svg', name),
  ) as [SVGElement, SVGElement, SVGElement];
  const set = (to: SVGElement, attributes: Readonly<Record<string, string>>) => {
    for (const [key, value] of Object.entries(attributes)) to.setAttribute(key, value);
  };
  const side = `${modules.length}`;
  set(svg, {
    viewBox: `0 0 ${side} ${side}`,
    class: 'code',
    role: 'img',
    'aria-label': 'The link as a code',
    'shape-rendering': 'crispEdges',
  });
  set(background, { width: side, height: side, fill: '#fff' });
  set(code, {
    fill: '#000',
    d: modules.flatMap((row, y) => row.flatMap((dark, x) => (dark ? [`M${x} ${y}h1v1h-1z`] : []))).join(''),
  });
  svg.append(background, code);
  return svg;
}

/** @throws `malformed` for a picture without a code that can be read */
export async function readQrCode(picture: Blob): Promise<string> {
  const image = await createImageBitmap(picture).catch(() => fail('malformed', 'this file is not a picture'));
  const scale = Math.min(1, SIDE_MAX / Math.max(image.width, image.height));
  const width = Math.round(image.width * scale);
  const height = Math.round(image.height * scale);
  const context =
    new OffscreenCanvas(width, height).getContext('2d') ??
    fail('malformed', 'this browser cannot read pictures');
  context.drawImage(image, 0, 0, width, height);
  try {
    return decodeQR(
      { width, height, data: context.getImageData(0, 0, width, height).data },
      { timeLimit: READING_MS },
    );
  } catch {
    return fail('malformed', 'there is no code in this picture, or it is blurred: take another one');
  }
}
