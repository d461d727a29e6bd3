/**
 * Reads and writes the file of a database through its VFS (sqlite.org/c3ref/io_methods.html). That works with each of
 * SQLite's back ends, also for a damaged database, and in pieces.
 */
import { errorOf } from './opfs.ts';

type Pointer = number | bigint;
type Method = '$xRead' | '$xWrite' | '$xTruncate' | '$xSync' | '$xFileSize';

/** The parts of the module's `capi` and `wasm` that this needs. */
export interface LowLevel {
  readonly capi: {
    readonly SQLITE_FCNTL_FILE_POINTER: number;
    readonly SQLITE_SYNC_FULL: number;
    sqlite3_file_control(db: Pointer, schema: string, operation: number, out: Pointer): number;
    sqlite3_js_rc_str(code: number): string;
    readonly sqlite3_file: new (at: Pointer) => { readonly $pMethods: Pointer };
    readonly sqlite3_io_methods: new (at: Pointer) => Readonly<Record<Method, Pointer>>;
  };
  readonly wasm: {
    alloc(bytes: number): Pointer;
    dealloc(at: Pointer): void;
    heap8u(): Uint8Array;
    peekPtr(at: Pointer): Pointer;
    peek64(at: Pointer): bigint;
    functionEntry(at: Pointer): (...given: Pointer[]) => number;
  };
}

/** The most that the back end `opfs` takes in one call. */
const CALL_BYTES = 1 << 16;

export class SqliteFile {
  readonly #sqlite3: LowLevel;
  readonly #path: string;
  readonly #file: Pointer;
  readonly #methods: Readonly<Record<Method, Pointer>>;

  /** @param connection must stay open while this object is used */
  constructor(sqlite3: LowLevel, connection: Pointer, path: string) {
    const { capi, wasm } = sqlite3;
    this.#sqlite3 = sqlite3;
    this.#path = path;
    this.#file = this.#withBuffer((out) => {
      this.#check(capi.sqlite3_file_control(connection, 'main', capi.SQLITE_FCNTL_FILE_POINTER, out));
      return wasm.peekPtr(out);
    });
    this.#methods = new capi.sqlite3_io_methods(new capi.sqlite3_file(this.#file).$pMethods);
  }

  size(): number {
    return this.#withBuffer((out) => {
      this.#call('$xFileSize', out);
      return Number(this.#sqlite3.wasm.peek64(out));
    });
  }

  /** Reads a range that the file has. */
  read(offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    this.#withBuffer((buffer) => {
      for (let at = 0; at < length; at += CALL_BYTES) {
        const count = Math.min(CALL_BYTES, length - at);
        this.#call('$xRead', buffer, count, BigInt(offset + at));
        bytes.set(this.#sqlite3.wasm.heap8u().subarray(Number(buffer), Number(buffer) + count), at);
      }
    });
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    this.#withBuffer((buffer) => {
      for (let at = 0; at < bytes.length; at += CALL_BYTES) {
        const part = bytes.subarray(at, at + CALL_BYTES);
        this.#sqlite3.wasm.heap8u().set(part, Number(buffer));
        this.#call('$xWrite', buffer, part.length, BigInt(offset + at));
      }
    });
  }

  clear(): void {
    this.#call('$xTruncate', 0n);
  }

  sync(): void {
    this.#call('$xSync', this.#sqlite3.capi.SQLITE_SYNC_FULL);
  }

  #call(method: Method, ...given: Pointer[]): void {
    this.#check(this.#sqlite3.wasm.functionEntry(this.#methods[method])(this.#file, ...given));
  }

  #check(code: number): void {
    if (code !== 0) throw errorOf('EIO', this.#path, new Error(this.#sqlite3.capi.sqlite3_js_rc_str(code)));
  }

  #withBuffer<T>(work: (buffer: Pointer) => T): T {
    const buffer = this.#sqlite3.wasm.alloc(CALL_BYTES);
    try {
      return work(buffer);
    } finally {
      this.#sqlite3.wasm.dealloc(buffer);
    }
  }
}
