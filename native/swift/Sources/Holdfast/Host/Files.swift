import Foundation

/// POSIX calls, because `FileManager` does not always tell a missing file from a locked one.
enum Files {
  /// Syncs that wait at the same time share a commit of the file system's journal.
  private static let syncWorker = Worker(name: "holdfast.sync", threads: 4)

  static func describe(_ path: String, followsLinks: Bool) throws -> JSON {
    var info = stat()
    try check(path) { fstatat(AT_FDCWD, $0, &info, followsLinks ? 0 : AT_SYMLINK_NOFOLLOW) }
    let kinds: [mode_t: String] = [S_IFREG: "file", S_IFDIR: "folder"]
    let (modified, changed) = Platform.times(of: info)
    let times = "\(modified.tv_sec).\(modified.tv_nsec) \(changed.tv_sec).\(changed.tv_nsec)"
    return [
      "kind": kinds[info.st_mode & S_IFMT] ?? "other",
      "bytes": Int(info.st_size),
      "changedMs": JSON.number(milliseconds(of: changed)),
      "stamp": "\(info.st_size) \(times) \(info.st_ino)",
      "modifiedMs": JSON.number(milliseconds(of: modified)),
      "inode": JSON.number(Double(info.st_ino)),
    ]
  }

  static func list(_ path: String) throws -> [String] {
    try refuseNul(in: path)
    guard let folder = opendir(path) else { throw HostError(errno: errno, subject: path) }
    defer { closedir(folder) }
    var names: [String] = []
    // Only errno tells a failure from the end of the list.
    errno = 0
    // An entry is only as long as its name needs, so it must not be copied.
    while let name = UnsafeRawPointer(readdir(folder)?.pointer(to: \.d_name)) {
      names.append(String(cString: name.assumingMemoryBound(to: CChar.self)))
      errno = 0
    }
    guard errno == 0 else { throw HostError(errno: errno, subject: path) }
    return names.filter { $0 != "." && $0 != ".." }
  }

  static func space(_ path: String) throws -> JSON {
    var info = statvfs()
    try check(path) { statvfs($0, &info) }
    let blockBytes = Double(info.f_frsize)
    return [
      "freeBytes": JSON.number(Double(info.f_bavail) * blockBytes),
      "totalBytes": JSON.number(Double(info.f_blocks) * blockBytes),
    ]
  }

  static func makeFolder(_ path: String) throws {
    try check(path) { mkdir($0, 0o700) }
  }

  static func read(_ path: String, offset: Int, length: Int) throws -> Data {
    var data = Data(count: length)
    var done = 0
    try withFile(path, flags: O_RDONLY) { file in
      try data.withUnsafeMutableBytes { (buffer: UnsafeMutableRawBufferPointer) in
        while done < length, let start = buffer.baseAddress {
          let count = try check(path) { _ in pread(file, start + done, length - done, off_t(offset + done)) }
          if count == 0 { break }
          done += count
        }
      }
    }
    return data.prefix(done)
  }

  static func write(_ path: String, offset: Int, data: Data) throws {
    try withFile(path, flags: O_WRONLY | O_NOFOLLOW | (offset == 0 ? O_CREAT : 0)) { file in
      try data.withUnsafeBytes { (buffer: UnsafeRawBufferPointer) in
        var done = 0
        while done < buffer.count, let start = buffer.baseAddress {
          done += try check(path) { _ in pwrite(file, start + done, buffer.count - done, off_t(offset + done)) }
        }
      }
    }
  }

  static func setModified(_ path: String, timeMs: Int) throws {
    let time = timespec(tv_sec: timeMs / 1000, tv_nsec: timeMs % 1000 * 1_000_000)
    try check(path) { utimensat(AT_FDCWD, $0, [time, time], AT_SYMLINK_NOFOLLOW) }
  }

  static func move(_ path: String, to target: String) throws {
    try refuseNul(in: target)
    try check(path) { rename($0, target) }
  }

  static func delete(_ path: String) throws {
    try check(path) { remove($0) }
  }

  static func sync(_ path: String) async throws {
    try await syncWorker.run {
      try withFile(path, flags: O_RDONLY) { file in
        try check(path) { _ in Platform.sync(file) }
      }
    }
  }

  private static func milliseconds(of time: timespec) -> Double {
    Double(time.tv_sec) * 1e3 + Double(time.tv_nsec) / 1e6
  }

  private static func withFile(_ path: String, flags: Int32, _ use: (Int32) throws -> Void) throws {
    // Without O_NONBLOCK, a pipe in the place of a file would stop the engine.
    let file = try check(path) { open($0, flags | O_CLOEXEC | O_NONBLOCK, 0o600) }
    defer { close(file) }
    try use(file)
  }

  /// Makes a system call, and repeats it if a signal interrupts it.
  @discardableResult
  private static func check<T: SignedInteger>(_ path: String, _ call: (UnsafePointer<CChar>) -> T) throws -> T {
    try refuseNul(in: path)
    while true {
      let (result, code) = path.withCString { (call($0), errno) }
      if result >= 0 { return result }
      if code != EINTR { throw HostError(errno: code, subject: path) }
    }
  }

  /// The system would truncate the path there, and so reach another file.
  private static func refuseNul(in path: String) throws {
    if path.utf8.contains(0) { throw HostError(errno: EINVAL, subject: "a path with a NUL") }
  }
}
