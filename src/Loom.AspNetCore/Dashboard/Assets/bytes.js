// Keys and values are bytes, and travel as base64. What is not plain text is shown as an escape.
import { h, route } from "./dom.js";

export const fromBase64 = (text = "") => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

const hex = (byte) => byte.toString(16).padStart(2, "0");
const escaped = (bytes) => Array.from(bytes, (byte) => `\\x${hex(byte)}`).join("");

// Invisible letters, and those that turn the direction of writing, would let one key look like another.
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const escapeLetter = (letter) => escaped(new TextEncoder().encode(letter));

/** Text that another user has chosen, with its invisible letters as escapes. */
export const visible = (text) => text.replace(UNSEEN, escapeLetter);

/** Null: the bytes are not UTF-8. isCut: their last letter may be incomplete. */
export function decode(bytes, isCut = false) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
  } catch {
    return null;
  }
}

/** One line that `parse` reads back into the same bytes. */
export function show(bytes) {
  const text = decode(bytes)?.replaceAll("\\x", "\\x5cx").replace(UNSEEN, escapeLetter);
  const isPlain = (byte) => byte >= 32 && byte < 127 && byte !== 92;
  return text ?? Array.from(bytes, (byte) => (isPlain(byte) ? String.fromCharCode(byte) : escaped([byte]))).join("");
}

export function parse(text) {
  const parts = text.split(/\\x([0-9a-f]{2})/i);
  return Uint8Array.from(
    parts.flatMap((part, i) => (i % 2 ? [parseInt(part, 16)] : [...new TextEncoder().encode(part)])),
  );
}

export const nameOf = (base64) => show(fromBase64(base64));
export const keyLink = (key, text = nameOf(key)) => h("a.code", { href: route("key", { key }) }, text);

/** The beginning of a value, on one line. */
export function preview({ value, size: stored, shownSize: size = stored }) {
  const bytes = fromBase64(value);
  const text = decode(bytes, bytes.length < size)
    ?.replace(/\s+/g, " ")
    .replace(UNSEEN, escapeLetter);
  return (text ?? show(bytes)) + (bytes.length < size ? "…" : "");
}

/** A value as lines: indented JSON, text, or rows of hexadecimal bytes. */
export function linesOf({ value, size: stored, shownSize: size = stored }, raw) {
  const bytes = fromBase64(value);
  const text = decode(bytes, bytes.length < size);
  if (text == null) {
    const rows = Array.from({ length: Math.ceil(bytes.length / 16) }, (_, i) => bytes.subarray(16 * i, 16 * i + 16));
    return rows.map((row) => Array.from(row, hex).join(" "));
  }
  return ((!raw && indent(text)) || text)
    .split("\n")
    .map((line) => line.replace(UNSEEN, (letter) => (letter === "\t" ? letter : escapeLetter(letter))));
}

/** Null: it is no JSON. Works on the text, because parsing would round large numbers and drop repeated names. */
function indent(text) {
  try {
    if (typeof JSON.parse(text) !== "object") return null;
  } catch {
    return null;
  }
  let depth = 0;
  const line = () => "\n" + "  ".repeat(Math.min(depth, 20));
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    const step = { "{": 1, "[": 1, "}": -1, "]": -1 }[token] ?? 0;
    depth += step;
    if (step < 0) return line() + token;
    return step > 0 || token === "," ? token + line() : token === ":" ? ": " : token.trim();
  });
}

/** A range of etcd's, in words, with the address at which the key browser shows it. */
export function rangeOf({ start, end }) {
  const [first, last] = [fromBase64(start), fromBase64(end)];
  const isOpen = last.length === 1 && last[0] === 0;
  const isPrefix = last.length === first.length && last.every((byte, i) => byte === first[i] + (i === last.length - 1));
  const link = (text, parameters) => h("a.code", { href: route("keys", parameters) }, text);
  if (!last.length) return keyLink(start);
  if (isOpen && first.length <= 1 && !first[0]) return link("all keys");
  if (isPrefix) return link(`${show(first)}*`, { prefix: start });
  return link(isOpen ? `from ${show(first)}` : `${show(first)} up to ${show(last)}`, { prefix: start, end });
}
