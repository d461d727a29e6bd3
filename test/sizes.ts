/** Units of size, in bytes. */

export const MIB = 1 << 20;
