import Foundation

/// Why a call has failed. Its code, message and evidence hold no secret.
public struct HoldfastError: Error {
  /// A value in the evidence.
  public enum Evidence: Sendable, Equatable {
    case string(String)
    case number(Double)
    case bool(Bool)
  }

  /// Says what to do next.
  public let code: Code
  /// What was expected, and what was found. It is for developers, in English.
  public let message: String
  public let evidence: [String: Evidence]
  /// The same call may succeed later.
  public let isRetryable: Bool
  /// What a function of the app has thrown, if that is the cause.
  public let underlyingError: (any Error)?

  public init(
    code: Code, message: String, evidence: [String: Evidence] = [:], isRetryable: Bool = false,
    underlyingError: (any Error)? = nil
  ) {
    self.code = code
    self.message = message
    self.evidence = evidence
    self.isRetryable = isRetryable
    self.underlyingError = underlyingError
  }

  init(bug message: String) {
    self.init(code: .system, message: message)
  }

  init(json: JSON, underlyingError: (any Error)?) throws {
    let data = json["data"]
    try self.init(
      code: Code(rawValue: data["code"].decoded()) ?? .unknown,
      message: json["message"].decoded(),
      evidence: [String: Evidence?](json: data["evidence"]).compactMapValues { $0 },
      isRetryable: data["isRetryable"].decoded(),
      underlyingError: underlyingError)
  }
}

extension HoldfastError: CustomStringConvertible, LocalizedError {
  public var description: String { "\(code.rawValue): \(message)" }
  public var errorDescription: String? { description }
}

extension HoldfastError.Evidence: FromJSON {
  init(json: JSON) throws {
    switch json {
    case .number(let number): self = .number(number)
    case .bool(let bool): self = .bool(bool)
    default: self = try .string(json.decoded())
    }
  }
}
