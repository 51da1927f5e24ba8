using System.Net.Security;

namespace Loom.Core.Options;

/// <summary>
/// Parses the names of TLS cipher suites: those of the standard, and Go's two short ones, which hardened configurations
/// of etcd still have.
/// </summary>
internal static class CipherSuiteNames
{
    public const string Expected = "names of suites such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, with commas";

    /// <summary>Returns the cipher suite with this name, or null if there is none.</summary>
    public static TlsCipherSuite? Find(string name) =>
        name switch
        {
            "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305" => TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305" => TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
            _ => Enum.TryParse(name, out TlsCipherSuite suite)
            && Enum.IsDefined(suite)
            && name.StartsWith("TLS_", StringComparison.Ordinal)
                ? suite
                : null,
        };
}
