/** A logged-in PKCS#11 session: objects, keys and their operations. Use it from one thread at a time. */
import type pkcs11js from 'pkcs11js';
import type { Secret } from '#protocol/base';
import {
  constantName,
  describeMechanism,
  describeTemplate,
  type Handle,
  type Mechanism,
  P11,
  type Template,
} from './constants.ts';
import { roleOf, roleOfObject, withRole } from './object-roles.ts';

/** Makes one call to the module (`Module` in pkcs11.ts). */
interface Caller {
  call<T>(name: string, run: (p11: pkcs11js.PKCS11) => T, describe?: () => string, role?: () => string): T;
}

export class Session {
  readonly #module: Caller;
  readonly handle: Handle;

  constructor(module: Caller, handle: Handle) {
    this.#module = module;
    this.handle = handle;
  }

  #call<T>(name: string, run: (p11: pkcs11js.PKCS11, session: Handle) => T, describe?: () => string): T {
    return this.#module.call(name, (p11) => run(p11, this.handle), describe);
  }

  /** Makes a PKCS#11 call on an object. If it fails, the error describes that object. */
  #callOn<T>(
    object: Handle | Template,
    name: string,
    run: (p11: pkcs11js.PKCS11, session: Handle) => T,
    describe?: () => string,
  ): T {
    const role = (): string => (Buffer.isBuffer(object) ? roleOfObject(object) : roleOf(object));
    return this.#module.call(name, (p11) => run(p11, this.handle), describe, role);
  }

  /** A call that makes an object. */
  #make(
    template: Template,
    name: string,
    run: (p11: pkcs11js.PKCS11, session: Handle) => Handle,
    describe: () => string,
  ): Handle {
    return withRole(this.#callOn(template, name, run, describe), template);
  }

  /** The mechanisms that this session's token lists. */
  mechanisms(): ReadonlySet<number> {
    const { slotID } = this.#call('C_GetSessionInfo', (p11, session) => p11.C_GetSessionInfo(session));
    return new Set(this.#call('C_GetMechanismList', (p11) => p11.C_GetMechanismList(slotID)));
  }

  /**
   * Runs `look` logged out. This logs out the whole process (section 6.7.4), so no other session may be in
   * use.
   */
  withoutLogin<T>(pin: Secret<string>, look: () => T): T {
    this.#call('C_Logout', (p11, session) => p11.C_Logout(session));
    try {
      return look();
    } finally {
      this.#call(
        'C_Login',
        (p11, session) => p11.C_Login(session, P11.CKU_USER, pin.reveal()),
        () => 'as the user',
      );
    }
  }

  replacePin(old: Secret<string>, pin: Secret<string>): void {
    this.#call('C_SetPIN', (p11, session) => p11.C_SetPIN(session, old.reveal(), pin.reveal()));
  }

  close(): void {
    this.#call('C_CloseSession', (p11, session) => p11.C_CloseSession(session));
  }

  find(template: Template): Handle[] {
    this.#callOn(
      template,
      'C_FindObjectsInit',
      (p11, session) => p11.C_FindObjectsInit(session, attributes(template)),
      () => describeTemplate(template),
    );
    try {
      const found: Handle[] = [];
      for (;;) {
        const some = this.#callOn(template, 'C_FindObjects', (p11, session) =>
          p11.C_FindObjects(session, 256),
        );
        if (some.length === 0) return found;
        found.push(...some.map((object) => withRole(object, template)));
      }
    } finally {
      this.#callOn(template, 'C_FindObjectsFinal', (p11, session) => p11.C_FindObjectsFinal(session));
    }
  }

  /**
   * Finds all token objects. An empty template would also find the objects with which a token describes
   * itself, such as CKO_PROFILE and CKO_MECHANISM. Those have no label, and nobody can remove them.
   */
  storedObjects(): Handle[] {
    return this.find({ [P11.CKA_TOKEN]: true });
  }

  /**
   * Returns the raw value of one attribute.
   * @param length the value's expected length, which saves a call to the HSM
   */
  read(object: Handle, type: number, length = 0): Uint8Array {
    return this.readAll(object, [type], [length])[0] ?? new Uint8Array();
  }

  /** Returns the raw values of several attributes, with no more calls to the HSM than one attribute takes. */
  readAll(object: Handle, types: readonly number[], lengths: readonly number[]): Uint8Array[] {
    const template = types.map((type, i) => ({ type, value: lengths[i] ?? 0 }));
    const found = this.#callOn(
      object,
      'C_GetAttributeValue',
      (p11, session) => p11.C_GetAttributeValue(session, object, template),
      () => types.map((type) => constantName('CKA_', type)).join(', '),
    );
    return found.map(({ value }) => new Uint8Array(value ?? []));
  }

  create(template: Template): Handle {
    return this.#make(
      template,
      'C_CreateObject',
      (p11, session) => p11.C_CreateObject(session, attributes(template)),
      () => describeTemplate(template),
    );
  }

  destroy(object: Handle): void {
    this.#callOn(object, 'C_DestroyObject', (p11, session) => p11.C_DestroyObject(session, object));
  }

  change(object: Handle, template: Template): void {
    this.#callOn(
      object,
      'C_SetAttributeValue',
      (p11, session) => p11.C_SetAttributeValue(session, object, attributes(template)),
      () => describeTemplate(template),
    );
  }

  copy(object: Handle, template: Template): Handle {
    return this.#callOn(
      object,
      'C_CopyObject',
      (p11, session) => p11.C_CopyObject(session, object, attributes(template)),
      () => describeTemplate(template),
    );
  }

  wrap(mechanism: Mechanism, wrapping: Handle, object: Handle): Uint8Array {
    const output = Buffer.alloc(1024);
    return new Uint8Array(
      this.#callOn(
        object,
        'C_WrapKey',
        (p11, session) => p11.C_WrapKey(session, mechanism, wrapping, object, output),
        () => describeMechanism(mechanism),
      ),
    );
  }

  decrypt(mechanism: Mechanism, key: Handle, data: Uint8Array): Uint8Array {
    this.#callOn(
      key,
      'C_DecryptInit',
      (p11, session) => p11.C_DecryptInit(session, mechanism, key),
      () => describeMechanism(mechanism),
    );
    return this.#callOn(key, 'C_Decrypt', (p11, session) =>
      p11.C_Decrypt(session, Buffer.from(data), Buffer.alloc(data.length)),
    );
  }

  generateKey(mechanism: Mechanism, template: Template): Handle {
    return this.#make(
      template,
      'C_GenerateKey',
      (p11, session) => p11.C_GenerateKey(session, mechanism, attributes(template)),
      () => `${describeMechanism(mechanism)} ${describeTemplate(template)}`,
    );
  }

  generateKeyPair(
    mechanism: Mechanism,
    publicTemplate: Template,
    privateTemplate: Template,
  ): pkcs11js.KeyPair {
    const { privateKey, publicKey } = this.#callOn(
      privateTemplate,
      'C_GenerateKeyPair',
      (p11, session) =>
        p11.C_GenerateKeyPair(session, mechanism, attributes(publicTemplate), attributes(privateTemplate)),
      () =>
        `${describeMechanism(mechanism)} public ${describeTemplate(publicTemplate)} private ${describeTemplate(privateTemplate)}`,
    );
    return {
      privateKey: withRole(privateKey, privateTemplate),
      publicKey: withRole(publicKey, publicTemplate),
    };
  }

  /** Returns a signature or MAC. @param length its maximum length in bytes */
  sign(mechanism: Mechanism, signingKey: Handle, data: Uint8Array, length: number): Uint8Array {
    this.#callOn(
      signingKey,
      'C_SignInit',
      (p11, session) => p11.C_SignInit(session, mechanism, signingKey),
      () => describeMechanism(mechanism),
    );
    const signed = this.#callOn(signingKey, 'C_Sign', (p11, session) =>
      p11.C_Sign(session, Buffer.from(data), Buffer.alloc(length)),
    );
    return new Uint8Array(signed);
  }

  derive(mechanism: Mechanism, base: Handle, template: Template): Handle {
    return this.#make(
      template,
      'C_DeriveKey',
      (p11, session) => p11.C_DeriveKey(session, mechanism, base, attributes(template)),
      () => `${describeMechanism(mechanism)} ${describeTemplate(template)}`,
    );
  }

  unwrap(mechanism: Mechanism, unwrapping: Handle, wrapped: Uint8Array, template: Template): Handle {
    return this.#make(
      template,
      'C_UnwrapKey',
      (p11, session) =>
        p11.C_UnwrapKey(session, mechanism, unwrapping, Buffer.from(wrapped), attributes(template)),
      () => `${describeMechanism(mechanism)} ${describeTemplate(template)}`,
    );
  }
}

function attributes(template: Template): pkcs11js.Template {
  return Object.entries(template).map(([type, value]) => ({
    type: Number(type),
    value: value instanceof Uint8Array ? Buffer.from(value) : value,
  }));
}
