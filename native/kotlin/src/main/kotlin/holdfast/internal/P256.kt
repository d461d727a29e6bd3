package holdfast.internal

import okio.ByteString
import okio.ByteString.Companion.toByteString
import org.bouncycastle.crypto.agreement.ECDHBasicAgreement
import org.bouncycastle.crypto.ec.CustomNamedCurves
import org.bouncycastle.crypto.params.ECDomainParameters
import org.bouncycastle.crypto.params.ECPrivateKeyParameters
import org.bouncycastle.crypto.params.ECPublicKeyParameters
import org.bouncycastle.crypto.signers.ECDSASigner
import org.bouncycastle.crypto.signers.PlainDSAEncoding
import org.bouncycastle.math.ec.FixedPointCombMultiplier
import org.bouncycastle.util.BigIntegers
import java.math.BigInteger
import java.util.concurrent.ConcurrentHashMap

/** Enough for the nodes of several fleets, and the keys of an account. */
private const val CACHED_KEYS_MAX = 64

/** From Bouncy Castle, because Java's providers cannot derive a public key. It registers no provider. */
internal object P256 {
    private val domain = ECDomainParameters(CustomNamedCurves.getByName("secp256r1"))
    private val verifyingKeys: MutableMap<ByteString, ECPublicKeyParameters> = ConcurrentHashMap()

    fun publicKey(scalar: ByteArray): ByteArray =
        FixedPointCombMultiplier().multiply(domain.g, parseScalar(scalar).d).getEncoded(false)

    fun ecdh(scalar: ByteArray, point: ByteArray): ByteArray = ECDHBasicAgreement().run {
        init(parseScalar(scalar))
        BigIntegers.asUnsignedByteArray(fieldSize, calculateAgreement(parsePoint(point)))
    }

    fun verify(point: ByteArray, message: ByteArray, signature: ByteArray): Boolean = try {
        val (r, s) = PlainDSAEncoding.INSTANCE.decode(domain.n, signature)
        ECDSASigner().apply { init(false, verifyingKey(point)) }.verifySignature(Primitives.sha256(message), r, s)
    } catch (_: IllegalArgumentException) {
        false
    }

    /** Bouncy Castle precomputes multiples of a point that it meets often, and keeps them in the parsed key. */
    private fun verifyingKey(point: ByteArray): ECPublicKeyParameters {
        if (verifyingKeys.size > CACHED_KEYS_MAX) verifyingKeys.clear()
        return verifyingKeys.getOrPut(point.toByteString()) { parsePoint(point) }
    }

    private fun parseScalar(scalar: ByteArray) = ECPrivateKeyParameters(BigInteger(1, scalar), domain)

    /** Refuses a point that is not on the curve, whose product would reveal a part of the scalar. */
    private fun parsePoint(point: ByteArray) = ECPublicKeyParameters(domain.curve.decodePoint(point), domain)
}
