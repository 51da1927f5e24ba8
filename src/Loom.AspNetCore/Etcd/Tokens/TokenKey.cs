using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.AspNetCore.Etcd.Tokens;

/// <summary>
/// The key that signs tokens, by one method of RFC 7518: those of etcd's <c>sign-method</c> that .NET has. A token is
/// checked by this method alone, whatever it says of itself.
/// </summary>
/// <param name="Method">Its name, such as RS256.</param>
/// <param name="Sign">Null: the private key is not here, so tokens can only be checked.</param>
/// <param name="Verify">Whether a signature is the one of these bytes.</param>
internal sealed record TokenKey(string Method, Func<byte[], byte[]>? Sign, Func<byte[], byte[], bool> Verify)
{
    public static IReadOnlyList<string> Methods { get; } =
    [.. from kind in (string[])["RS", "PS", "ES", "HS"] from bits in (int[])[256, 384, 512] select kind + bits];

    /// <param name="method">One of <see cref="Methods"/>.</param>
    /// <param name="privateKey">The content of its file: PEM, or the secret itself for HMAC; null: there is
    /// none.</param>
    /// <param name="publicKey">PEM, a certificate too; null: it follows from the private one.</param>
    /// <exception cref="CryptographicException">A key is none, or does not fit the method or the other key.</exception>
    public static TokenKey Of(string method, byte[]? privateKey, string? publicKey)
    {
        HashAlgorithmName hash = new("SHA" + method[2..]);
        return method[..2] switch
        {
            "HS" => OfSecret(
                method,
                hash,
                privateKey is { Length: > 0 }
                    ? privateKey
                    : throw new CryptographicException("HMAC needs its secret as priv-key")
            ),
            "ES" => OfPair(
                method,
                privateKey,
                publicKey,
                () => Curve(method),
                ECDsa.Create,
                static certificate => certificate.GetECDsaPublicKey(),
                (key, data) => key.SignData(data, hash),
                (key, data, signature) => key.VerifyData(data, signature, hash)
            ),
            _ => OfRsa(
                method,
                hash,
                method[0] == 'P' ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1,
                privateKey,
                publicKey
            ),
        };
    }

    private static TokenKey OfRsa(
        string method,
        HashAlgorithmName hash,
        RSASignaturePadding padding,
        byte[]? privateKey,
        string? publicKey
    ) =>
        OfPair(
            method,
            privateKey,
            publicKey,
            () => null,
            RSA.Create,
            static certificate => certificate.GetRSAPublicKey(),
            (key, data) => key.SignData(data, hash, padding),
            (key, data, signature) => key.VerifyData(data, signature, hash, padding)
        );

    private static TokenKey OfSecret(string method, HashAlgorithmName hash, byte[] secret)
    {
        byte[] Sign(byte[] data) => CryptographicOperations.HmacData(hash, secret, data);
        return new(method, Sign, (data, signature) => CryptographicOperations.FixedTimeEquals(Sign(data), signature));
    }

    private static int? Curve(string method) =>
        method switch
        {
            "ES256" => 256,
            "ES384" => 384,
            _ => 521,
        };

    private static TokenKey OfPair<T>(
        string method,
        byte[]? privateKey,
        string? publicKey,
        Func<int?> bits,
        Func<T> create,
        Func<X509Certificate2, T?> ofCertificate,
        Func<T, byte[], byte[]> sign,
        Func<T, byte[], byte[], bool> verify
    )
        where T : AsymmetricAlgorithm
    {
        // Keys are not made for several threads at a time, so each thread has its own.
        Func<T>? signer = privateKey is null
            ? null
            : PerThread(() => Import(create(), System.Text.Encoding.ASCII.GetString(privateKey)));
        Func<T> checker = publicKey is null
            ? signer
                ?? throw new CryptographicException("no key is given: name priv-key, or pub-key to check tokens only")
            : PerThread(() => ReadPublic(publicKey, create, ofCertificate));
        if (bits() is { } wanted && checker().KeySize != wanted)
        {
            throw new CryptographicException(
                $"{method} needs a key of {wanted} bits, and this one has {checker().KeySize}"
            );
        }

        byte[] probe = [1];
        return signer is null || verify(checker(), probe, sign(signer(), probe))
            ? new(method, signer is null ? null : data => sign(signer(), data), (data, signature) =>
                verify(checker(), data, signature)
            )
            : throw new CryptographicException("the public key is not that of the private key");
    }

    private static Func<T> PerThread<T>(Func<T> read)
    {
#pragma warning disable CA2000 // The keys live as long as the process.
        ThreadLocal<T> keys = new(read);
#pragma warning restore CA2000
        return () => keys.Value!;
    }

    private static T ReadPublic<T>(string pem, Func<T> create, Func<X509Certificate2, T?> ofCertificate)
        where T : AsymmetricAlgorithm
    {
        if (!pem.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal))
        {
            return Import(create(), pem);
        }

        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(pem);
        return ofCertificate(certificate)
            ?? throw new CryptographicException("the certificate's key is of another kind");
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
