// Formats numbers, times and hashes for display.

const COIN = 10n ** 18n;
const GWEI = 10n ** 9n;
const GROUP = new Intl.NumberFormat("en");

/** Convert a JSON-RPC quantity to a number, for heights, counts and times. */
export const int = (quantity) => Number(BigInt(quantity));

/** Format an integer with thousands separators. */
export const count = (value) => GROUP.format(value);

/** Format a count with its noun, such as "1 vote" or "2 votes". `things` is the plural. */
export const counted = (value, things) => `${count(value)} ${value === 1 ? things.slice(0, -1) : things}`;

/** Describe a pool's transaction counts: executable ones, and those after a nonce gap. */
export const waiting = ({ pending, queued }) => `${count(int(pending))} pending${int(queued) ? `, ${count(int(queued))} queued` : ""}`;

function decimal(value, unit, digits) {
  const sign = value < 0n ? "−" : "";
  const size = value < 0n ? -value : value;
  const whole = GROUP.format(size / unit);
  const places = String(unit).length - 1;
  let rest = String(size % unit).padStart(places, "0").replace(/0+$/, "");
  if (rest.length <= digits) return sign + whole + (rest && `.${rest}`);
  const cut = rest.slice(0, digits).replace(/0+$/, "");
  return size < unit && !cut ? `${sign}<0.${"0".repeat(digits - 1)}1` : `${sign}${whole}${cut && `.${cut}`}`;
}

/** Format wei as coins, truncated to `digits` decimal places. */
export const coins = (wei, digits = 18) => decimal(BigInt(wei), COIN, digits);

/** Format wei like `coins`, followed by the unit. */
export function inCoins(wei, digits = 18) {
  const number = coins(wei, digits);
  return `${number} ${number === "1" ? "coin" : "coins"}`;
}

/** Format wei as gwei, to four decimal places. */
export const gwei = (wei) => decimal(BigInt(wei), GWEI, 4);

/** Format a token's base units as whole tokens. */
export const tokenAmount = (units, decimals, digits = decimals) => decimal(units, 10n ** BigInt(decimals), digits);

/** Abbreviate a hash or address by omitting its middle. */
export const short = (hex, head = 8, tail = 6) => (hex.length > head + tail + 3 ? `${hex.slice(0, head)}…${hex.slice(-tail)}` : hex);

/** Return the size of a hex string in bytes. */
export const sizeOf = (hex) => (hex.length - 2) / 2;

/** Format a Unix timestamp as a relative time, such as "5 min ago". */
export function ago(timestamp, now = Date.now() / 1000) {
  const seconds = Math.max(0, Math.round(now - timestamp));
  if (seconds < 2) return "just now";
  if (seconds < 60) return `${seconds} s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ago`;
  return `${Math.floor(seconds / 86400)} d ago`;
}

/** Format a timestamp as local date and time. */
export const clock = (timestamp) => new Date(timestamp * 1000).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** Format a timestamp as local time of day. */
export const timeOfDay = (timestamp) => new Date(timestamp * 1000).toLocaleTimeString("en-GB");

/** Escape control, bidirectional and blank characters in untrusted text, because they could hide or reorder it. */
export const visible = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u2065\u115f\u1160\u3164\uffa0]/gu, (character) => {
  const digits = character.codePointAt(0).toString(16);
  return digits.length > 4 ? `\\u{${digits}}` : `\\u${digits.padStart(4, "0")}`;
});

/** Decode bytes as text. Return null if they are mostly not text. */
export function textOf(hex) {
  const bytes = bytesOf(hex).filter((byte) => byte !== 0);
  if (bytes.length < 4) return null;
  const text = new TextDecoder().decode(Uint8Array.from(bytes));
  const odd = (text.match(/[\ufffd\u0000-\u001f]/g) ?? []).length;
  return odd * 10 > text.length ? null : visible(text);
}

/** Return the bytes of a hex string. */
export const bytesOf = (hex) => (hex.slice(2).match(/../g) ?? []).map((pair) => parseInt(pair, 16));

/** Describe the pending messages. They are counted at the shards' heads, but their coins at the final beacon block, which lags. */
export function flightNote(pending, supply) {
  if (!pending) return "all delivered";
  const wei = supply.inFlight.reduce((sum, flow) => sum + BigInt(flow.value), 0n);
  return wei ? `${inCoins(wei, 4)} in flight` : "not delivered yet";
}
