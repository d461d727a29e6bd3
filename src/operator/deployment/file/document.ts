/** Parses a deployment file as YAML with merge keys, and finds the places where YAML differs from what was meant. */
import { type Document, isNode, isPair, isScalar, isSeq, LineCounter, parseDocument, visit } from 'yaml';
import { fail } from '#protocol/base';
import { isObject } from '../hosts/configs.ts';
import type { Path, Problem } from './problems.ts';

/** Matches a no-break or invisible space outside a comment. Text copied from a web page often has one. */
const ODD_SPACE = /^[^#\n]*?(?! )[\p{Zs}\u200b\u2060\ufeff]/mu;
/** Top-level keys with this prefix only hold anchors, as in Compose. */
export const ANCHOR_KEY_PREFIX = 'x-';
const STRING_TAG = 'tag:yaml.org,2002:str';

export class DeploymentDocument {
  readonly yaml: Document;
  readonly #file: string;
  readonly #lineCounter = new LineCounter();
  readonly #oddSpace: number | undefined;

  /** @throws `configuration` if the text is not YAML. The error quotes no line, which might have a secret. */
  constructor(file: string, text: string) {
    this.#file = file;
    this.#oddSpace = ODD_SPACE.exec(text)?.index;
    this.yaml = parseDocument(text, { lineCounter: this.#lineCounter, prettyErrors: false, merge: true });
    // YAML ignores an unknown tag, so `!env CLIENT` would silently mean the string "CLIENT".
    const unknownTags = this.yaml.warnings.filter(({ code }) => code === 'TAG_RESOLVE_FAILED');
    const [broken] = [...this.yaml.errors, ...unknownTags];
    if (broken !== undefined) this.#fail([`${this.#where(broken.pos[0])}: ${broken.message}`]);
  }

  /** Returns the file's value, with aliases and merge keys resolved. */
  content(): unknown {
    const value = this.#resolve();
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith(ANCHOR_KEY_PREFIX)));
  }

  /** Lists the keys and list items without a value. YAML reads them as `null`, which removes a generated key. */
  emptyValues(): Problem[] {
    const problems: Problem[] = [];
    visit(this.yaml, {
      Pair(_, pair, ancestors) {
        if (!isEmpty(pair.value)) return;
        const message = 'it has no value. Give it one, or delete the key';
        problems.push({ path: pathOf([...ancestors, pair]), message });
      },
      Scalar(index, item, ancestors) {
        if (typeof index !== 'number' || !isEmpty(item)) return;
        problems.push({ path: pathOf([...ancestors, item]), message: 'this item of the list is empty' });
      },
    });
    return problems;
  }

  /** Returns the strings that are written with the tag `!!str`. */
  taggedStrings(): Set<unknown> {
    const strings = new Set<unknown>();
    visit(this.yaml, {
      Scalar(_, { tag, value }) {
        if (tag === STRING_TAG) strings.add(value);
      },
    });
    return strings;
  }

  lineOf(path: Path): number {
    return this.#lineCounter.linePos(this.#offsetOf(path)).line;
  }

  /** @throws `configuration`, with the line and the key of each problem */
  refuse(problems: readonly Problem[]): never {
    const lines = problems.map(
      ({ path, message }) =>
        `${this.#where(this.#offsetOf(path))}: ${path.join('.') || 'the file'}: ${message}`,
    );
    return this.#fail([...new Set(lines)]);
  }

  #resolve(): unknown {
    try {
      // The round trip through JSON refuses a YAML alias that contains itself.
      return JSON.parse(JSON.stringify(this.yaml.toJS()));
    } catch (error) {
      return fail('configuration', `${this.#file}: ${(error as Error).message.split('\n')[0]}`, {}, error);
    }
  }

  /** Returns the offset of the value at `path`, or of its nearest parent if the value is missing. */
  #offsetOf(path: Path): number {
    const node = this.yaml.getIn(path, true);
    if (isNode(node)) return node.range?.[0] ?? 0;
    return path.length === 0 ? 0 : this.#offsetOf(path.slice(0, -1));
  }

  #where(offset: number): string {
    return `${this.#file}:${this.#lineCounter.linePos(offset).line}`;
  }

  #fail(lines: string[]): never {
    if (this.#oddSpace !== undefined)
      lines.push(
        `${this.#where(this.#oddSpace)}: this line has a no-break or invisible space, which YAML takes for a letter: type it again`,
      );
    return fail('configuration', lines.join('\n'));
  }
}

const isEmpty = (node: unknown): boolean =>
  node === null || (isScalar(node) && node.value === null && node.source === '');

/** Turns the chain of nodes from the document to a value into the keys and indexes that lead to it. */
function pathOf(chain: readonly unknown[]): Path {
  return chain.flatMap((node, i): unknown[] => {
    if (isPair(node)) return [isScalar(node.key) ? node.key.source : String(node.key)];
    return isSeq(node) ? [node.items.indexOf(chain[i + 1])] : [];
  });
}
