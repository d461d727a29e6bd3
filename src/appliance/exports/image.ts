/** Building and measuring images, and writing them to disks. */
export { type Image, PORTS, platformOf, signedImage } from '../image/image.ts';
export { imagePcrsOf, measurementOf } from '../image/measure.ts';
export { type BuildOptions, buildImage, IMAGE, type ImageFacts, readImage } from '../image-builder/build.ts';
export { DISK_GIB, DISK_GIB_MIN, writeDisk } from '../image-builder/disk.ts';
export {
  ensureImage,
  hasImage,
  reproduceImage,
  requireAdditions,
  serialOf,
} from '../image-builder/rebuild.ts';
