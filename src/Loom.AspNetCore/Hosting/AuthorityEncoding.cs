using System.Buffers;
using System.Text;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Reads the value of HTTP/2's <c>:authority</c>: "http://10.0.0.1:2379/" is read as "10.0.0.1:2379". Go's clientv3 3.4
/// (Debian's etcdctl) sends an endpoint as its user wrote it, and 3.5.0 sends a list of all endpoints. etcd does not look
/// at it, and Kestrel would reset the stream before any of our code sees it. So a value that names no host is read as
/// "unknown.invalid", which is on no list of hosts.
/// </summary>
/// <remarks>
/// An encoding, since how the bytes of a header become its text is the one thing that Kestrel asks for before it checks
/// that text. It still checks what is given here: a value with a control character is left as it is, and refused there.
/// Kestrel keeps the text with its pooled streams and compares bytes first, so a client without a scheme comes here
/// once per pooled stream, not once per request.
/// </remarks>
internal sealed class AuthorityEncoding : Encoding
{
    public const string Authority = ":authority";

    public static readonly AuthorityEncoding Instance = new();

    // What Kestrel accepts in a name, and between brackets.
    private static readonly SearchValues<byte> NameBytes = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!$&'()-._~"u8
    );
    private static readonly SearchValues<byte> AddressBytes = SearchValues.Create("abcdefABCDEF0123456789:."u8);

    private AuthorityEncoding() { }

    private static ReadOnlySpan<byte> UnknownHost => "unknown.invalid"u8;

    /// <summary>
    /// For <c>KestrelServerOptions.RequestHeaderEncodingSelector</c>. Null: Kestrel's default, for every other header.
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

    /// <summary>A name or an address in brackets, and perhaps a port.</summary>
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
    /// What stands between the scheme and the path. Without a scheme, or with nothing behind it, the value as it is.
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
