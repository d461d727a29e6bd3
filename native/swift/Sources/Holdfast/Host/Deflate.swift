import Foundation
internal import HoldfastZlib

/// Raw DEFLATE (RFC 1951).
enum Deflate {
  /// The sign tells zlib to leave out its header and checksum.
  private static let windowBits: Int32 = -15
  private static let memoryLevel: Int32 = 8
  private static let streamBytes = Int32(MemoryLayout<z_stream>.size)

  static func compress(_ data: Data) throws -> Data {
    try withStream(reading: data) { stream in
      let status = deflateInit2_(
        stream, Z_BEST_SPEED, Z_DEFLATED, windowBits, memoryLevel, Z_DEFAULT_STRATEGY, zlibVersion(), streamBytes)
      guard status == Z_OK else { throw HostError("zlib does not start") }
      defer { deflateEnd(stream) }
      return try drain(stream, bytesMax: .max) { deflate(stream, Z_FINISH) }
    }
  }

  static func decompress(_ data: Data, bytesMax: Int) throws -> Data {
    try withStream(reading: data) { stream in
      let status = inflateInit2_(stream, windowBits, zlibVersion(), streamBytes)
      guard status == Z_OK else { throw HostError("zlib does not start") }
      defer { inflateEnd(stream) }
      return try drain(stream, bytesMax: bytesMax) { inflate(stream, Z_NO_FLUSH) }
    }
  }

  /// zlib needs the stream to stay at one address.
  private static func withStream(reading data: Data, _ work: (z_streamp) throws -> Data) throws -> Data {
    try data.withUnsafeBytes { (input: UnsafeRawBufferPointer) in
      var stream = z_stream()
      stream.next_in = UnsafeMutablePointer(mutating: input.bindMemory(to: UInt8.self).baseAddress)
      stream.avail_in = UInt32(input.count)
      return try withUnsafeMutablePointer(to: &stream, work)
    }
  }

  private static func drain(_ stream: z_streamp, bytesMax: Int, step: () -> Int32) throws -> Data {
    let pieceBytes = 64 << 10
    let piece = UnsafeMutablePointer<UInt8>.allocate(capacity: pieceBytes)
    defer { piece.deallocate() }
    var output = Data()
    var status = Z_OK
    while status == Z_OK {
      stream.pointee.next_out = piece
      stream.pointee.avail_out = UInt32(pieceBytes)
      status = step()
      output.append(piece, count: pieceBytes - Int(stream.pointee.avail_out))
      guard output.count <= bytesMax else { throw HostError("the data inflates to more than \(bytesMax) bytes") }
    }
    guard status == Z_STREAM_END else { throw HostError("the compressed data is damaged") }
    return output
  }
}
