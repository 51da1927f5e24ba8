namespace Loom.Server.Certificates;

/// <summary>The names of the files that <c>loom certs</c> writes and <c>--certs</c> reads.</summary>
internal static class CertificateFiles
{
    /// <summary>
    /// The file name, without extension, of the CA that signs the certificates of clients and of the client port.
    /// </summary>
    public const string Ca = "ca";

    /// <summary>
    /// The file name, without extension, of the CA that signs the peer certificates of members. With one CA for both, a
    /// client could pose as a member.
    /// </summary>
    public const string PeerCa = "peer-ca";

    public const string ServerPair = "server";
    public const string PeerPair = "peer";
    public const string ClientPair = "client";

    public static string Certificate(string folder, string pair) => Path.Combine(folder, pair + ".crt");

    public static string Key(string folder, string pair) => Path.Combine(folder, pair + ".key");
}
