import Foundation

#if os(Linux)
  internal import LinuxJavaScriptCore
#else
  internal import JavaScriptCore  // Apple only
#endif

/// A value on its way to the script.
enum HostValue {
  case undefined
  case bool(Bool)
  case number(Int)
  case string(String)
  case bytes(Data)
  case object([String: HostValue])
  case function((ScriptArguments) throws -> HostValue)

  static func procedure(_ body: @escaping (ScriptArguments) throws -> Void) -> HostValue {
    .function {
      try body($0)
      return .undefined
    }
  }
}

struct ScriptArguments {
  fileprivate let context: ScriptContext
  fileprivate let refs: UnsafeBufferPointer<JSValueRef?>

  subscript(index: Int) -> ScriptValue {
    ScriptValue(index < refs.count ? refs[index] : nil, in: context)
  }
}

/// An instance of JavaScriptCore, through the C interface that Apple's systems and Linux share.
final class ScriptContext {
  /// Far more than a history's largest pack, to make garbage collections rare. Without a JIT, the engine marks its whole
  /// heap whenever that has grown by a quarter, and this array counts as a part of it. Unused pages cost no memory.
  private static let scratchBytes = 64 << 20

  let ref: JSGlobalContextRef = JSGlobalContextCreate(nil)
  private var functions: [HostFunction] = []
  /// Not a `ScriptValue`, which would keep this context alive.
  private var scratch: (array: JSValueRef, memory: UnsafeMutableRawBufferPointer)?

  deinit {
    if let scratch { JSValueUnprotect(ref, scratch.array) }
    JSGlobalContextRelease(ref)
  }

  var global: ScriptValue { ScriptValue(JSContextGetGlobalObject(ref), in: self) }

  func evaluate(_ source: String, globals: [String: HostValue]) throws {
    try assign(globals, to: global)
    try attempt { exception in source.withScriptString { JSEvaluateScript(ref, $0, nil, nil, 1, exception) } }
  }

  func make(_ value: HostValue) throws -> ScriptValue {
    switch value {
    case .undefined:
      return ScriptValue(nil, in: self)
    case .bool(let bool):
      return ScriptValue(JSValueMakeBoolean(ref, bool), in: self)
    case .number(let number):
      return ScriptValue(JSValueMakeNumber(ref, Double(number)), in: self)
    case .string(let string):
      return ScriptValue(string.withScriptString { JSValueMakeString(ref, $0) }, in: self)
    case .bytes(let data):
      let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: data.count, alignment: 16)
      data.withUnsafeBytes { copy.copyMemory(from: $0) }
      return try wrap(copy) { bytes, _ in bytes?.deallocate() }
    case .object(let members):
      let object = ScriptValue(JSObjectMake(ref, nil, nil), in: self)
      try assign(members, to: object)
      return object
    case .function(let body):
      let function = HostFunction(context: self, body: body)
      functions.append(function)
      return try function.makeObject()
    }
  }

  /// Has the engine copy a `Uint8Array` of `count` bytes. It reuses one array for that, because each new one counts
  /// towards the next garbage collection with all of its bytes.
  func copy(_ array: ScriptValue, count: Int) throws -> Data {
    guard count <= Self.scratchBytes else {
      var data = Data(count: count)
      try data.withUnsafeMutableBytes { try wrap($0, deallocator: nil).invoke("set", [array]) }
      return data
    }
    let (target, memory) = try scratch ?? makeScratch()
    let used = UnsafeMutableRawBufferPointer(rebasing: memory[..<count])
    // It may have been a key.
    defer { used.initializeMemory(as: UInt8.self, repeating: 0) }
    try ScriptValue(target, in: self).invoke("set", [array])
    return Data(buffer: used.bindMemory(to: UInt8.self))
  }

  private func makeScratch() throws -> (JSValueRef, UnsafeMutableRawBufferPointer) {
    let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.scratchBytes, alignment: 16)
    let array = try wrap(memory) { bytes, _ in bytes?.deallocate() }
    withExtendedLifetime(array) { JSValueProtect(ref, array.ref) }
    scratch = (array.ref, memory)
    return (array.ref, memory)
  }

  /// Makes a `Uint8Array` of this memory, without a copy.
  private func wrap(
    _ bytes: UnsafeMutableRawBufferPointer, deallocator: JSTypedArrayBytesDeallocator?
  ) throws -> ScriptValue {
    try attempt {
      JSObjectMakeTypedArrayWithBytesNoCopy(
        ref, kJSTypedArrayTypeUint8Array, bytes.baseAddress, bytes.count, deallocator, nil, $0)
    }
  }

  /// Of an exception it reports only the type, because its text may quote a message with a key.
  @discardableResult
  func attempt(_ call: (_ exception: UnsafeMutablePointer<JSValueRef?>) -> JSValueRef?) throws -> ScriptValue {
    var exception: JSValueRef?
    if let result = call(&exception), exception == nil { return ScriptValue(result, in: self) }
    let name = try? ScriptValue(exception, in: self)["name"].string
    throw HoldfastError(bug: "the script has thrown \(name ?? "an exception")")
  }

  private func assign(_ members: [String: HostValue], to object: ScriptValue) throws {
    for (name, member) in members {
      let value = try make(member)
      name.withScriptString { JSObjectSetProperty(ref, object.ref, $0, value.ref, 0, nil) }
    }
  }
}

/// A C callback captures nothing, so it finds the closure in the private data of the called object.
private final class HostFunction {
  private unowned let context: ScriptContext
  private let body: (ScriptArguments) throws -> HostValue

  init(context: ScriptContext, body: @escaping (ScriptArguments) throws -> HostValue) {
    self.context = context
    self.body = body
  }

  func makeObject() throws -> ScriptValue {
    var definition = JSClassDefinition()
    definition.callAsFunction = { _, object, _, count, arguments, exception in
      let function = Unmanaged<HostFunction>.fromOpaque(JSObjectGetPrivate(object)).takeUnretainedValue()
      return function.call(UnsafeBufferPointer(start: arguments, count: count), exception: exception)
    }
    let objectClass = JSClassCreate(&definition)
    defer { JSClassRelease(objectClass) }
    let data = Unmanaged.passUnretained(self).toOpaque()
    let object = ScriptValue(JSObjectMake(context.ref, objectClass, data), in: context)
    try JSObjectSetPrototype(context.ref, object.ref, context.global["Function"]["prototype"].ref)
    return object
  }

  private func call(
    _ arguments: UnsafeBufferPointer<JSValueRef?>, exception: UnsafeMutablePointer<JSValueRef?>?
  ) -> JSValueRef? {
    do {
      return try context.make(body(ScriptArguments(context: context, refs: arguments))).ref
    } catch {
      var message: JSValueRef? = HostError(redacting: error).message.withScriptString {
        JSValueMakeString(context.ref, $0)
      }
      exception?.pointee = JSObjectMakeError(context.ref, 1, &message, nil)
      return JSValueMakeUndefined(context.ref)
    }
  }
}
