import Foundation

enum JSON: Sendable, Equatable {
  case null
  case bool(Bool)
  case number(Double)
  case string(String)
  case array([JSON])
  case object([String: JSON])

  /// It does not quote the value, which may be a key.
  static let mismatch = HoldfastError(bug: "a value of the script does not have the expected type")

  subscript(name: String) -> JSON {
    if case .object(let members) = self { members[name] ?? .null } else { .null }
  }

  subscript(index: Int) -> JSON {
    if case .array(let items) = self, index < items.count { items[index] } else { .null }
  }

  func decoded<T: FromJSON>() throws -> T {
    try T(json: self)
  }

  func text() throws -> String {
    try String(decoding: JSONEncoder().encode(self), as: UTF8.self)
  }
}

extension JSON: Encodable {
  func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    switch self {
    case .null: try container.encodeNil()
    case .bool(let value): try container.encode(value)
    case .number(let value): try container.encode(value)
    case .string(let value): try container.encode(value)
    case .array(let items): try container.encode(items)
    case .object(let members): try container.encode(members)
    }
  }
}

extension JSON: ExpressibleByDictionaryLiteral {
  init(dictionaryLiteral members: (String, any ToJSON)...) {
    self = .object(Dictionary(uniqueKeysWithValues: members).mapValues { $0.json })
  }
}

/// Not `Encodable`, because that conformance would be public, and a logger could then print a result with its key.
protocol ToJSON: Sendable {
  var json: JSON { get }
}

protocol FromJSON {
  init(json: JSON) throws
}

extension JSON: ToJSON {
  var json: JSON { self }
}

extension Bool: ToJSON, FromJSON {
  var json: JSON { .bool(self) }

  init(json: JSON) throws {
    guard case .bool(let value) = json else { throw JSON.mismatch }
    self = value
  }
}

extension Int: ToJSON, FromJSON {
  var json: JSON { .number(Double(self)) }

  init(json: JSON) throws {
    guard case .number(let number) = json, let value = Int(exactly: number) else { throw JSON.mismatch }
    self = value
  }
}

extension String: ToJSON, FromJSON {
  var json: JSON { .string(self) }

  init(json: JSON) throws {
    guard case .string(let value) = json else { throw JSON.mismatch }
    self = value
  }
}

/// In base64url, without padding.
extension Data: ToJSON, FromJSON {
  var json: JSON {
    let base64 = base64EncodedString().replacingOccurrences(of: "=", with: "")
    return .string(base64.replacingOccurrences(of: "+", with: "-").replacingOccurrences(of: "/", with: "_"))
  }

  init(json: JSON) throws {
    let base64 = try String(json: json).replacingOccurrences(of: "-", with: "+")
      .replacingOccurrences(of: "_", with: "/")
    let padding = String(repeating: "=", count: -base64.count & 3)
    guard let value = Data(base64Encoded: base64 + padding) else { throw JSON.mismatch }
    self = value
  }
}

/// The script refuses an empty path, and names the argument.
extension URL: ToJSON {
  var json: JSON { .string(isFileURL ? absoluteURL.path : "") }
}

extension Optional: ToJSON where Wrapped: ToJSON {
  var json: JSON { self?.json ?? .null }
}

extension Optional: FromJSON where Wrapped: FromJSON {
  init(json: JSON) throws {
    self = try json == .null ? nil : Wrapped(json: json)
  }
}

extension Array: ToJSON where Element: ToJSON {
  var json: JSON { .array(map { $0.json }) }
}

extension Array: FromJSON where Element: FromJSON {
  init(json: JSON) throws {
    guard case .array(let items) = json else { throw JSON.mismatch }
    self = try items.map { try Element(json: $0) }
  }
}

extension Dictionary: ToJSON where Key == String, Value: ToJSON {
  var json: JSON { .object(mapValues { $0.json }) }
}

extension Dictionary: FromJSON where Key == String, Value: FromJSON {
  init(json: JSON) throws {
    guard case .object(let members) = json else { throw JSON.mismatch }
    self = try members.mapValues { try Value(json: $0) }
  }
}

extension ToJSON where Self: RawRepresentable<String> {
  var json: JSON { .string(rawValue) }
}

extension FromJSON where Self: RawRepresentable<String> {
  init(json: JSON) throws {
    guard let value = try Self(rawValue: String(json: json)) else { throw JSON.mismatch }
    self = value
  }
}
