import Foundation

/// JSON-RPC with the script, in both directions (docs/spec/embedded.md).
actor Bridge {
  /// Two engines must not share a state folder, so the process has one.
  static let shared = Bridge()

  private struct AppFunction {
    /// The call or the object that needs it.
    let owner: Int
    let body: Callback
    var lastError: (any Error)?
  }

  private struct Job {
    let task: Task<Void, Never>
    let runsAppCode: Bool
  }

  private let script: @Sendable () throws -> String
  private let argon2id: @Sendable (JSON) async throws -> Data
  private var engine: Engine?
  /// Calls and functions share one sequence. An object has the number of the call that made it.
  private var lastId = 0
  private var replies: [Int: Promise<JSON>] = [:]
  private var functions: [Int: AppFunction] = [:]
  private var objects: [Int: (parent: Int?, http: HTTPClient?)] = [:]
  /// The script's open requests, by its own numbers.
  private var jobs: [Int: Job] = [:]

  init(
    script: @escaping @Sendable () throws -> String = Engine.bundledScript,
    argon2id: @escaping @Sendable (JSON) async throws -> Data = Argon2id.hash
  ) {
    self.script = script
    self.argon2id = argon2id
  }

  // MARK: Calls of the app

  @discardableResult
  func run(_ call: Call) async throws -> JSON {
    let id = nextId()
    defer { release(id) }
    return try await perform(call, id: id, handle: nil)
  }

  /// Runs a call that makes an object.
  func create(_ call: Call, http: HTTPOptions? = nil) async throws -> Handle {
    let id = nextId()
    objects[id] = (call.target?.id, http.map { HTTPClient(options: $0) })
    do {
      _ = try await perform(call, id: id, handle: id)
      return Handle(id: id, bridge: self, parent: call.target)
    } catch {
      // A cancelled call may have succeeded.
      await close(id)
      throw error
    }
  }

  func close(_ handle: Int) async {
    if engine != nil, objects[handle] != nil {
      // It fails only with the engine, and then nothing is left open.
      _ = try? await request("close", id: nextId(), params: ["target": handle]).value()
    }
    release(handle)
  }

  /// Returns the number by which the script calls this function.
  private func register(_ body: @escaping Callback, owner: Int) -> Int {
    let number = nextId()
    functions[number] = AppFunction(owner: owner, body: body)
    return number
  }

  private func perform(_ call: Call, id: Int, handle: Int?) async throws -> JSON {
    try Task.checkCancellation()
    defer { withExtendedLifetime(call.target) {} }
    var arguments = call.arguments.mapValues { $0.json }
    for (name, body) in call.callbacks { arguments[name] = register(body, owner: id).json }
    for (name, bodies) in call.callbackLists { arguments[name] = bodies.map { register($0, owner: id) }.json }
    let params: JSON = ["target": call.target?.id, "handle": handle, "args": arguments]
    let pending = request(call.method, id: id, params: params)
    let reply = try await withTaskCancellationHandler {
      try await pending.value()
    } onCancel: { [engine] in
      engine?.send(Message(json: ["method": "abort", "params": [id]]))
    }
    try Task.checkCancellation()
    guard reply["error"] == .null else { throw try failure(from: reply["error"]) }
    return reply["result"]
  }

  private func request(_ method: String, id: Int, params: JSON) -> Promise<JSON> {
    let reply = Promise<JSON>()
    replies[id] = reply
    (engine ?? startEngine()).send(Message(json: ["id": id, "method": method, "params": params]))
    return reply
  }

  private func failure(from error: JSON) throws -> any Error {
    let thrown = try Int?(json: error["data"]["callback"]).flatMap { functions[$0]?.lastError }
    if error["data"]["code"] != .null { return try HoldfastError(json: error, underlyingError: thrown) }
    return try thrown ?? HoldfastError(bug: error["message"].decoded())
  }

  private func release(_ owner: Int) {
    functions = functions.filter { $0.value.owner != owner }
    objects[owner] = nil
    for (child, object) in objects where object.parent == owner { release(child) }
  }

  private func nextId() -> Int {
    lastId += 1
    return lastId
  }

  // MARK: The engine

  private func startEngine() -> Engine {
    let engine = Engine(script: script)
    self.engine = engine
    // Detached, because it must not keep the priority or the task-local values of the first caller.
    Task.detached { await self.listen(to: engine) }
    return engine
  }

  private func listen(to engine: Engine) async {
    do {
      for try await message in engine.messages { try receive(message, from: engine) }
    } catch {
      // First, because an app opens its database again as soon as the calls have failed.
      await engine.stop()
      reset(after: error as? HoldfastError ?? HoldfastError(bug: HostError(redacting: error).message))
    }
  }

  /// Fails all calls. The next one starts a new engine, in which all earlier objects are closed.
  private func reset(after error: HoldfastError) {
    engine = nil
    for job in jobs.values { job.task.cancel() }
    for reply in replies.values { reply.settle(.failure(error)) }
    (jobs, replies, functions, objects) = ([:], [:], [:], [:])
  }

  private func receive(_ message: Message, from engine: Engine) throws {
    let id = try Int(json: message.json["id"])
    guard let method = try String?(json: message.json["method"]) else {
      replies.removeValue(forKey: id)?.settle(.success(message.json))
      return
    }
    let task = Task {
      do {
        let result = try await answer(method, message.json["params"], payload: message.payload)
        engine.send(Message(json: ["id": id, "result": result.json], payload: result.payload))
      } catch {
        engine.send(Message(json: ["id": id, "error": ["message": HostError(redacting: error).message]]))
      }
      if engine === self.engine { jobs[id] = nil }
    }
    jobs[id] = Job(task: task, runsAppCode: method == "callback")
  }

  // MARK: Requests of the script

  private func answer(_ method: String, _ params: JSON, payload: Data?) async throws -> Message {
    switch method {
    case "fetch":
      guard let http = try objects[Int(json: params[0]["vault"])]?.http else {
        throw HostError("the account is closed")
      }
      return try await http.fetch(params[0], body: payload)
    case "argon2id":
      return try await Message(json: argon2id(params[0]).json)
    case "callback":
      return try await Message(json: callBack(params[0].decoded(), with: params[1]))
    case "syncFile":
      try await Files.sync(params[0].decoded())
    case "sleep":
      let ms = try UInt32(clamping: Int(json: params[0]))
      try? await Task.sleep(nanoseconds: UInt64(ms) * 1_000_000)
    case "abort":
      guard let job = try jobs[Int(json: params[0])] else { break }
      job.task.cancel()
      // The app's function may ignore its cancellation.
      if !job.runsAppCode { await job.task.value }
    default:
      throw HostError("the host does not know this request")
    }
    return Message()
  }

  private func callBack(_ number: Int, with argument: JSON) async throws -> JSON {
    try Task.checkCancellation()
    guard let body = functions[number]?.body else { throw HostError("the callback's call has ended") }
    do {
      return try await body(argument)
    } catch {
      if !Task.isCancelled { functions[number]?.lastError = error }
      throw error
    }
  }
}
