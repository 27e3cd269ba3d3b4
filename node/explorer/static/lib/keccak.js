// Keccak-256. It hashes whole contracts and ABIs, so each lane is two 32-bit words: BigInt would block the page for seconds.

const RATE_BYTES = 136;
const ROUNDS = roundConstants();

/** Return the low and the high word of each round's constant. */
function roundConstants() {
  let register = 1;
  return Array.from({ length: 24 }, () => {
    const words = new Int32Array(2);
    for (const place of [0, 1, 3, 7, 15, 31, 63]) {
      words[place >> 5] |= (register & 1) << (place & 31);
      register = (register << 1) ^ (register & 0x80 ? 0x171 : 0);
    }
    return words;
  });
}

/** Return a word of a lane after a left rotation. `other` is the lane's other word. `by` is below 64, and neither 0 nor 32. */
const rotated = (word, other, by) => (by < 32 ? (word << by) | (other >>> (32 - by)) : (other << (by - 32)) | (word >>> (64 - by)));

/** Apply Keccak-f[1600]. The low word of lane (x, y) is at 2 x + 10 y. */
function permute(state) {
  const row = new Int32Array(10);
  for (const constant of ROUNDS) {
    for (let i = 0; i < 10; i++) row[i] = state[i] ^ state[i + 10] ^ state[i + 20] ^ state[i + 30] ^ state[i + 40];
    for (let i = 0; i < 50; i++) state[i] ^= row[(i + 8) % 10] ^ rotated(row[(i + 2) % 10], row[((i + 2) % 10) ^ 1], 1);
    let at = 2;
    let low = state[2];
    let high = state[3];
    for (let step = 1; step <= 24; step++) {
      const y = Math.floor(at / 10);
      const by = ((step * (step + 1)) >> 1) % 64;
      const movedLow = rotated(low, high, by);
      const movedHigh = rotated(high, low, by);
      at = 2 * y + 10 * (((at % 10) + 3 * y) % 5);
      low = state[at];
      high = state[at + 1];
      state[at] = movedLow;
      state[at + 1] = movedHigh;
    }
    for (let start = 0; start < 50; start += 10) {
      for (let i = 0; i < 10; i++) row[i] = state[start + i];
      for (let i = 0; i < 10; i++) state[start + i] ^= ~row[(i + 2) % 10] & row[(i + 4) % 10];
    }
    state[0] ^= constant[0];
    state[1] ^= constant[1];
  }
}

/** Return the hash of bytes as hexadecimal digits. */
export function keccakOfBytes(bytes) {
  const padded = new Uint8Array(RATE_BYTES * (Math.floor(bytes.length / RATE_BYTES) + 1));
  padded.set(bytes);
  padded[bytes.length] ^= 0x01;
  padded[padded.length - 1] ^= 0x80;
  const state = new Int32Array(50);
  for (let start = 0; start < padded.length; start += RATE_BYTES) {
    for (let i = 0; i < RATE_BYTES; i++) state[i >> 2] ^= padded[start + i] << (8 * (i % 4));
    permute(state);
  }
  return Array.from({ length: 32 }, (_, i) => ((state[i >> 2] >>> (8 * (i % 4))) & 0xff).toString(16).padStart(2, "0")).join("");
}

/** Return the hash of a text as hexadecimal digits. */
export const keccak = (text) => keccakOfBytes(new TextEncoder().encode(text));
