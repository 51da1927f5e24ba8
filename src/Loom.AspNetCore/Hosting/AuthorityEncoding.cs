using System.Buffers;
using System.Text;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Repairs the invalid <c>:authority</c> headers that some etcd clients send, for which Kestrel would reset the stream
/// before any of our code sees it.
/// </summary>
/// <remarks>
/// <para>Go's clientv3 3.4 (Debian's etcdctl) sends an endpoint as its user wrote it, and 3.5.0 sends a list of all
/// endpoints. etcd ignores the header. So this class reads "http://10.0.0.1:2379/" as "10.0.0.1:2379", and a value that
/// names no host as "unknown.invalid", which is on no list of hosts.</para>
/// <para>It is an <see cref="Encoding"/>, because decoding a header's bytes is the only hook that Kestrel calls before
/// it validates the text. Kestrel still validates the result, so a value with a control character is left as it is, and
/// refused there. Kestrel keeps the text with its pooled streams and compares bytes first, so for a client without a
/// scheme this runs once per pooled stream, and not once per request.</para>
/// </remarks>
internal sealed class AuthorityEncoding : Encoding
{
    public const string Authority = ":authority";

    public static readonly AuthorityEncoding Instance = new();

    // The bytes that Kestrel accepts in a host name, and in an address between brackets.
    private static readonly SearchValues<byte> NameBytes = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!$&'()-._~"u8
    );
    private static readonly SearchValues<byte> AddressBytes = SearchValues.Create("abcdefABCDEF0123456789:."u8);

    private AuthorityEncoding() { }

    private static ReadOnlySpan<byte> UnknownHost => "unknown.invalid"u8;

    /// <summary>
    /// The selector for <c>KestrelServerOptions.RequestHeaderEncodingSelector</c>. It returns null for every other
    /// header, which keeps Kestrel's default.
    /// </summary>
    public static Encoding? Select(string headerName) => headerName == Authority ? Instance : null;

    public override int GetCharCount(byte[] bytes, int index, int count) => Read(bytes.AsSpan(index, count)).Length;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) =>
        Latin1.GetChars(Read(bytes.AsSpan(byteIndex, byteCount)), chars.AsSpan(charIndex));

    public override int GetMaxCharCount(int byteCount) => Math.Max(byteCount, UnknownHost.Length);

    public override int GetByteCount(char[] chars, int index, int count) => Latin1.GetByteCount(chars, index, count);

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        Latin1.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    public override int GetMaxByteCount(int charCount) => Latin1.GetMaxByteCount(charCount);

    private static ReadOnlySpan<byte> Read(ReadOnlySpan<byte> value) =>
        value.IsEmpty || value.ContainsAnyInRange((byte)0, (byte)0x1F) ? value
        : HostAndPort(value) is var host && IsHost(host) ? host
        : UnknownHost;

    /// <summary>Returns whether the value is a host name or an address in brackets, with or without a port.</summary>
    private static bool IsHost(ReadOnlySpan<byte> value)
    {
        int colon = value.LastIndexOf((byte)':');
        bool hasPort =
            colon > 0
            && colon < value.Length - 1
            && !value[(colon + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
        ReadOnlySpan<byte> host = hasPort ? value[..colon] : value;
        return host is [(byte)'[', _, _, _, .., (byte)']']
            ? !host[1..^1].ContainsAnyExcept(AddressBytes)
            : !host.ContainsAnyExcept(NameBytes);
    }

    /// <summary>
    /// Returns the part of a URL between its scheme and its path. If there is no scheme, or that part is empty, it
    /// returns the value unchanged.
    /// </summary>
    private static ReadOnlySpan<byte> HostAndPort(ReadOnlySpan<byte> value)
    {
        int scheme = value.IndexOf("://"u8);
        if (scheme < 0)
        {
            return value;
        }

        ReadOnlySpan<byte> rest = value[(scheme + 3)..];
        int path = rest.IndexOf((byte)'/');
        ReadOnlySpan<byte> host = path < 0 ? rest : rest[..path];
        return host.IsEmpty ? value : host;
    }
}
