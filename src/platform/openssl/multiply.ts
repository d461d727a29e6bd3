/** Multiplies points of P-256 by secret scalars in OpenSSL. A deposit or a guess needs about ten products. */
import { createECDH } from 'node:crypto';
import { type Ecdh, multiplyByEcdh, setMultiply } from '#protocol/curve';

const openSslEcdh: Ecdh = (scalar) => {
  const ecdh = createECDH('prime256v1');
  ecdh.setPrivateKey(scalar);
  return { publicKey: ecdh.getPublicKey(), sharedX: (point) => ecdh.computeSecret(point) };
};

/** Makes the whole process multiply points with OpenSSL from now on. */
export function multiplyWithOpenSsl(): void {
  setMultiply((point, scalar) => multiplyByEcdh(openSslEcdh, point, scalar));
}
