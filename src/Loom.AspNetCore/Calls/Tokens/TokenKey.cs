using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.IdentityModel.Tokens;

namespace Loom.AspNetCore.Calls.Tokens;

/// <summary>
/// The keys that sign and verify tokens with one algorithm of RFC 7518. The algorithms are those of etcd's
/// <c>sign-method</c> that .NET supports.
/// </summary>
/// <param name="Method">The algorithm's name, such as RS256. A token that names another one is refused.</param>
/// <param name="Signer">The key that signs, or null if this member has no private key and can only verify
/// tokens.</param>
/// <param name="Verifier">The key that verifies signatures.</param>
internal sealed record TokenKey(string Method, SecurityKey? Signer, SecurityKey Verifier)
{
    public static IReadOnlyList<string> Methods { get; } =
    [.. from kind in (string[])["RS", "PS", "ES", "HS"] from bits in (int[])[256, 384, 512] select kind + bits];

    /// <summary>
    /// Loads the keys for an algorithm from the content of their files, and checks that they belong together.
    /// </summary>
    /// <param name="method">One of <see cref="Methods"/>.</param>
    /// <param name="privateKey">The private key in PEM, or the secret itself for HMAC. It is null if there is
    /// none.</param>
    /// <param name="publicKey">The public key or a certificate in PEM. If it is null, the private key verifies
    /// too.</param>
    /// <exception cref="CryptographicException">A key is malformed, or does not fit the method or the other
    /// key.</exception>
    public static TokenKey Of(string method, byte[]? privateKey, string? publicKey)
    {
        if (method[0] == 'H')
        {
            SymmetricSecurityKey secret = privateKey is { Length: > 0 }
                ? new(privateKey) { CryptoProviderFactory = new HmacSignatures(privateKey) }
                : throw new CryptographicException("HMAC needs its secret as priv-key");
            return new TokenKey(method, secret, secret);
        }

        SecurityKey? signer = privateKey is null ? null : ReadKey(method, Encoding.ASCII.GetString(privateKey));
        SecurityKey verifier =
            publicKey is null
                ? signer
                    ?? throw new CryptographicException(
                        "no key is given: name priv-key, or pub-key to check tokens only"
                    )
            : publicKey.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal) ? ReadCertificate(method, publicKey)
            : ReadKey(method, publicKey);
        int? bits = method switch
        {
            "ES256" => 256,
            "ES384" => 384,
            "ES512" => 521,
            _ => null,
        };
        if (bits is not null && verifier.KeySize != bits)
        {
            throw new CryptographicException(
                $"{method} needs a key of {bits} bits, and this one has {verifier.KeySize}"
            );
        }

        return signer is null || IsPair(method, signer, verifier)
            ? new TokenKey(method, signer, verifier)
            : throw new CryptographicException("the public key is not that of the private key");
    }

    private static bool IsPair(string method, SecurityKey signer, SecurityKey verifier)
    {
        try
        {
            using AsymmetricSignatureProvider signing = new(signer, method, willCreateSignatures: true);
            using AsymmetricSignatureProvider verifying = new(verifier, method);
            return verifying.Verify([1], signing.Sign([1]));
        }
        catch (Exception exception)
            when (exception is ArgumentException or InvalidOperationException or NotSupportedException)
        {
            throw new CryptographicException($"priv-key cannot sign with {method}", exception);
        }
    }

    private static SecurityKey ReadKey(string method, string pem) =>
        method[0] == 'E'
            ? new ECDsaSecurityKey(Import(ECDsa.Create(), pem))
            : new RsaSecurityKey(Import(RSA.Create(), pem));

    private static SecurityKey ReadCertificate(string method, string pem)
    {
        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(pem);
        return method[0] == 'E' && certificate.GetECDsaPublicKey() is { } curve ? new ECDsaSecurityKey(curve)
            : method[0] != 'E' && certificate.GetRSAPublicKey() is { } rsa ? new RsaSecurityKey(rsa)
            : throw new CryptographicException("the certificate's key is of another kind");
    }

    private static T Import<T>(T key, string pem)
        where T : AsymmetricAlgorithm
    {
        try
        {
            key.ImportFromPem(pem);
            return key;
        }
        catch (ArgumentException exception)
        {
            throw new CryptographicException($"no key of this kind is in the file: {exception.Message}", exception);
        }
    }
}
