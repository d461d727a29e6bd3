// Makes `holdfastHost` from the functions that Engine.kt binds. It avoids three faults of quickjs-kt 1.0.14:
// - It passes the whole buffer of a view to Kotlin. So views are copied.
// - It spoils characters beyond U+FFFF. So only ASCII crosses.
// - It never frees its copy of an array that Kotlin returns. So bytes come through ScriptFunction.kt.
//   Only short results, such as hashes, come in base64.
{
  const toKotlin = (value) => {
    if (!ArrayBuffer.isView(value)) return value;
    const isWhole = value.byteLength === value.buffer.byteLength;
    return new Int8Array((isWhole ? value : value.slice()).buffer);
  };

  const plain = (name) => (...args) => {
    const result = holdfastKotlin(name, ...args.map(toKotlin));
    if (Array.isArray(result)) throw new Error(JSON.parse(result[0]));
    return result;
  };

  const resolvers = new Map();

  const givingBytes = (call) => (...args) => {
    const result = call(...args);
    if (typeof result === 'string') return Uint8Array.fromBase64(result);
    return new Promise((resolve) => resolvers.set(result, resolve));
  };

  const takingPaths = (call) => (...args) =>
    call(...args.map((value) => (typeof value === 'string' ? encodeURIComponent(value) : value)));

  const bindAll = (names, adapt) => Object.fromEntries(names.map((name) => [name, adapt(plain(name))]));

  globalThis.holdfastHost = {
    version: 2,
    random: givingBytes(plain('random')),
    send: plain('send'),
    primitives: {
      ...bindAll(['sha256', 'publicKey', 'ecdh', 'hmac', 'encrypt', 'decrypt', 'deflate', 'inflate'], givingBytes),
      verify: plain('verify'),
    },
    files: {
      ...bindAll(['stat', 'list', 'makeFolder', 'write', 'setModified', 'rename', 'remove'], takingPaths),
      read: givingBytes(takingPaths(plain('read'))),
    },
  };

  globalThis.holdfastDeliver = (buffer) => {
    const bytes = buffer && new Uint8Array(buffer);
    const subject = holdfastKotlin('subject');
    if (typeof subject === 'string') {
      Holdfast.receive(subject, bytes);
    } else {
      resolvers.get(subject)(bytes);
      resolvers.delete(subject);
    }
    holdfastKotlin('delivered');
  };
}
