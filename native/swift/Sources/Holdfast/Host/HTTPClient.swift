import Foundation

#if os(Linux)
  import FoundationNetworking
#endif

/// The connections of one account.
final class HTTPClient: Sendable {
  /// How long no byte may move. The script sees only whole answers, so the host finds a silent connection.
  private let idleSeconds: TimeInterval

  private let session: URLSession
  private let transfers: Transfers

  init(options: HTTPOptions, idleSeconds: TimeInterval = 25) {
    self.idleSeconds = idleSeconds
    let configuration = URLSessionConfiguration.ephemeral
    configuration.timeoutIntervalForRequest = idleSeconds
    options.configure(configuration)
    configuration.urlCache = nil
    configuration.urlCredentialStorage = nil
    configuration.httpCookieStorage = nil
    configuration.httpShouldSetCookies = false
    transfers = Transfers(onChallenge: options.onChallenge)
    session = URLSession(configuration: configuration, delegate: transfers, delegateQueue: nil)
  }

  deinit {
    session.finishTasksAndInvalidate()
  }

  /// Takes the parameters of the script's request. If it is cancelled, it returns once the transfer has stopped.
  func fetch(_ input: JSON, body: Data?) async throws -> Message {
    try Task.checkCancellation()
    let bytesMax = try Int(json: input["bytesMax"])
    let authorities = try String?(json: input["ca"])
    let task = try session.dataTask(with: request(input, body: body))
    defer { withExtendedLifetime(self) {} }
    let outcome = transfers.start(task, bytesMax: bytesMax, authorities: authorities)
    return try await withTaskCancellationHandler {
      try await outcome.value()
    } onCancel: {
      // On Linux, a cancellation from another thread races with the end of the transfer.
      session.delegateQueue.addOperation { task.cancel() }
    }
  }

  private func request(_ input: JSON, body: Data?) throws -> URLRequest {
    // URLSession would also read a local file for a server that names one.
    guard let url = try URL(string: String(json: input["url"])), url.host != nil,
      ["http", "https"].contains(url.scheme?.lowercased())
    else { throw HostError("the address is not an HTTP or HTTPS URL") }
    var request = URLRequest(url: url, timeoutInterval: idleSeconds)
    request.httpMethod = try String(json: input["method"])
    for (name, value) in try [String: String](json: input["headers"]) {
      guard !(name + value).contains(where: \.isNewline) else { throw HostError("a header has a line break") }
      request.setValue(value, forHTTPHeaderField: name)
    }
    if request.httpMethod == "PUT", let body {
      // A late copy could bring back an object that a prune has deleted.
      Platform.setOneShotBody(body, of: &request)
    } else {
      request.httpBody = body
    }
    return request
  }
}

/// Collects the responses of a session. The lock guards `running`, and the session's serial queue each transfer.
private final class Transfers: NSObject, URLSessionDataDelegate, @unchecked Sendable {
  private final class Transfer {
    let outcome = Promise<Message>()
    let bytesMax: Int
    /// In PEM. They replace the system's.
    let authorities: String?
    var body = Data()
    var failure: HostError?

    init(bytesMax: Int, authorities: String?) {
      self.bytesMax = bytesMax
      self.authorities = authorities
    }

    /// Linux does not tell an untrusted certificate from other failures, so each gets the hint.
    func explain(_ error: any Error) -> HostError {
      let failure = HostError(redacting: error)
      if authorities == nil || Platform.takesAuthorities { return failure }
      return HostError("\(failure.message): Linux cannot use \"ca\" of the profile, so the system must trust it")
    }
  }

  private let onChallenge: HTTPOptions.ChallengeHandler
  private let lock = NSLock()
  private var running: [Int: Transfer] = [:]

  init(onChallenge: @escaping HTTPOptions.ChallengeHandler) {
    self.onChallenge = onChallenge
  }

  func start(_ task: URLSessionTask, bytesMax: Int, authorities: String?) -> Promise<Message> {
    let transfer = Transfer(bytesMax: bytesMax, authorities: authorities)
    lock.withLock { running[task.taskIdentifier] = transfer }
    task.resume()
    return transfer.outcome
  }

  func urlSession(_ session: URLSession, dataTask task: URLSessionDataTask, didReceive data: Data) {
    guard let transfer = transfer(of: task), transfer.failure == nil else { return }
    if transfer.body.count + data.count <= transfer.bytesMax {
      transfer.body.append(data)
    } else {
      stop(task, because: "the response has more than \(transfer.bytesMax) bytes")
    }
  }

  func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
    guard let transfer = lock.withLock({ running.removeValue(forKey: task.taskIdentifier) }) else { return }
    let failure = transfer.failure ?? error.map(transfer.explain)
    guard failure == nil, let response = task.response as? HTTPURLResponse else {
      return transfer.outcome.settle(.failure(failure ?? HostError("the response is not HTTP")))
    }
    let headers = response.allHeaderFields as? [String: String]
    let head: JSON = ["status": response.statusCode, "headers": headers]
    transfer.outcome.settle(.success(Message(json: head, payload: transfer.body)))
  }

  func urlSession(
    _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse,
    newRequest request: URLRequest, completionHandler: @escaping @Sendable (URLRequest?) -> Void
  ) {
    completionHandler(nil)
  }

  func urlSession(
    _ session: URLSession, task: URLSessionTask,
    needNewBodyStream completionHandler: @escaping @Sendable (InputStream?) -> Void
  ) {
    // Linux calls this method on a queue on which `cancel` crashes.
    session.delegateQueue.addOperation { self.stop(task, because: "the connection was lost") }
    completionHandler(nil)
  }

  func urlSession(
    _ session: URLSession, task: URLSessionTask, didReceive challenge: URLAuthenticationChallenge,
    completionHandler: @escaping @Sendable (URLSession.AuthChallengeDisposition, URLCredential?) -> Void
  ) {
    let (disposition, credential) = onChallenge(challenge)
    guard disposition == .performDefaultHandling else { return completionHandler(disposition, credential) }
    do {
      let own = try ownCredential(for: challenge.protectionSpace, authorities: transfer(of: task)?.authorities)
      completionHandler(own == nil ? .performDefaultHandling : .useCredential, own)
    } catch {
      transfer(of: task)?.failure = HostError(redacting: error)
      completionHandler(.cancelAuthenticationChallenge, nil)
    }
  }

  /// Nil leaves the challenge to the system.
  private func ownCredential(for space: URLProtectionSpace, authorities: String?) throws -> URLCredential? {
    // On Linux, the default handling never ends the transfer.
    if space.authenticationMethod == NSURLAuthenticationMethodHTTPBasic, !space.isProxy() {
      throw HostError("the server asks for a password")
    }
    return try authorities.flatMap { try Platform.credential(for: space, under: $0) }
  }

  private func transfer(of task: URLSessionTask) -> Transfer? {
    lock.withLock { running[task.taskIdentifier] }
  }

  private func stop(_ task: URLSessionTask, because reason: String) {
    transfer(of: task)?.failure = HostError(reason)
    task.cancel()
  }
}
