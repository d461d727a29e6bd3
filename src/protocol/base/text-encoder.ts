/**
 * Defines `TextEncoder` where it is missing, as in Jest's jsdom. Our modules and @noble/curves encode constants as
 * they load, so they would crash before the SDK could report the missing global. Import this file before
 * any curve.
 */

globalThis.TextEncoder ??= class {
  encode(text: string): Uint8Array {
    const binary = encodeURIComponent(text).replace(/%(..)/g, (_, hex) =>
      String.fromCharCode(Number(`0x${hex}`)),
    );
    return Uint8Array.from(binary, (character) => character.charCodeAt(0));
  }
} as typeof TextEncoder;

export const encoder: { encode(text: string): Uint8Array } = new TextEncoder();
