import Foundation

#if os(Linux)
  internal import LinuxJavaScriptCore
#else
  internal import JavaScriptCore  // Apple only
#endif

/// A value in JavaScriptCore, for use on the engine's thread. The garbage collector leaves it alone while this lives.
final class ScriptValue {
  let context: ScriptContext
  let ref: JSValueRef

  init(_ ref: JSValueRef?, in context: ScriptContext) {
    self.context = context
    self.ref = ref ?? JSValueMakeUndefined(context.ref)
    JSValueProtect(context.ref, self.ref)
  }

  deinit {
    JSValueUnprotect(context.ref, ref)
  }

  var isUndefined: Bool { JSValueIsUndefined(context.ref, ref) }

  var bool: Bool { JSValueToBoolean(context.ref, ref) }

  /// A length or an offset.
  var size: Int {
    get throws {
      guard let size = Int(exactly: JSValueToNumber(context.ref, ref, nil)), size >= 0 else { throw JSON.mismatch }
      return size
    }
  }

  var string: String {
    get throws {
      guard JSValueIsString(context.ref, ref), let text = JSValueToStringCopy(context.ref, ref, nil) else {
        throw JSON.mismatch
      }
      defer { JSStringRelease(text) }
      return String(script: text)
    }
  }

  /// The engine does the copying. To ask for an array's address would pin its buffer, and the script could no longer
  /// free that before the next garbage collection.
  var bytes: Data {
    get throws {
      guard JSValueGetTypedArrayType(context.ref, ref, nil) == kJSTypedArrayTypeUint8Array else { throw JSON.mismatch }
      let count = JSObjectGetTypedArrayLength(context.ref, ref, nil)
      return try count == 0 ? Data() : context.copy(self, count: count)
    }
  }

  /// Parses this text in the engine. Foundation would refuse a whole message for half a surrogate pair in one name.
  func parsed() throws -> JSON {
    guard let value = try string.withScriptString({ JSValueMakeFromJSONString(context.ref, $0) }) else {
      throw JSON.mismatch
    }
    return try ScriptValue(value, in: context).json()
  }

  subscript(name: String) -> ScriptValue {
    get throws {
      guard JSValueIsObject(context.ref, ref) else { throw JSON.mismatch }
      return ScriptValue(name.withScriptString { JSObjectGetProperty(context.ref, ref, $0, nil) }, in: context)
    }
  }

  func invoke(_ name: String, _ arguments: [ScriptValue]) throws {
    let method = try self[name]
    guard JSValueIsObject(context.ref, method.ref) else { throw JSON.mismatch }
    let refs: [JSValueRef?] = arguments.map { $0.ref }
    defer { withExtendedLifetime(arguments) {} }
    try context.attempt { JSObjectCallAsFunction(context.ref, method.ref, ref, refs.count, refs, $0) }
  }

  private func json() throws -> JSON {
    switch JSValueGetType(context.ref, ref) {
    case kJSTypeBoolean: .bool(bool)
    case kJSTypeNumber: .number(JSValueToNumber(context.ref, ref, nil))
    case kJSTypeString: try .string(string)
    case kJSTypeObject where JSValueIsArray(context.ref, ref): try .array(members().map { $0.1 })
    case kJSTypeObject: try .object(Dictionary(members()) { first, _ in first })
    default: .null
    }
  }

  private func members() throws -> [(String, JSON)] {
    let names = JSObjectCopyPropertyNames(context.ref, ref)
    defer { JSPropertyNameArrayRelease(names) }
    return try (0..<JSPropertyNameArrayGetCount(names)).map { index in
      let name: JSStringRef = JSPropertyNameArrayGetNameAtIndex(names, index)
      let member = ScriptValue(JSObjectGetProperty(context.ref, ref, name, nil), in: context)
      return try (String(script: name), member.json())
    }
  }
}

extension String {
  fileprivate init(script text: JSStringRef) {
    let units = UnsafeBufferPointer(start: JSStringGetCharactersPtr(text), count: JSStringGetLength(text))
    self.init(decoding: units, as: UTF16.self)
  }

  /// Only for names, JSON and source code, which have no NUL.
  func withScriptString<T>(_ use: (JSStringRef) throws -> T) rethrows -> T {
    let text: JSStringRef = JSStringCreateWithUTF8CString(self)
    defer { JSStringRelease(text) }
    return try use(text)
  }
}
