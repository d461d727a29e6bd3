/** ML-DSA in JavaScript. It is large, so clients load it on demand. */
export * from '../tlog/ml-dsa.ts';
