/** The generated files of the Kotlin and Swift packages. They are committed, so that an app's build needs no Node. */
import { bundleEmbedded } from '../packages/embedded.ts';
import { kotlinFiles } from './kotlin.ts';
import type { Generated } from './model.ts';
import { swiftFiles } from './swift.ts';

/** SwiftPM takes resources only from a target's own folder. The Kotlin build reads it there too. */
const SCRIPT = 'native/swift/Sources/Holdfast/Resources/embedded.js';

export function generatedFiles(project: string): Generated {
  return {
    [SCRIPT]: bundleEmbedded(project),
    ...swiftFiles(),
    ...kotlinFiles(),
  };
}
