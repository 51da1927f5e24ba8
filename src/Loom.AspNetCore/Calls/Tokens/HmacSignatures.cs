using System.Security.Cryptography;
using Microsoft.IdentityModel.Tokens;

namespace Loom.AspNetCore.Calls.Tokens;

/// <summary>
/// Lets the JWT handler sign and verify with .NET's HMAC. The handler's own HMAC needs a secret as long as the hash.
/// But etcd accepts any secret, and a cluster that migrates from etcd keeps the one that it has.
/// </summary>
internal sealed class HmacSignatures(byte[] secret) : CryptoProviderFactory
{
    public override SignatureProvider CreateForSigning(SecurityKey key, string algorithm) =>
        new Hmac(key, algorithm, secret);

    public override SignatureProvider CreateForVerifying(SecurityKey key, string algorithm) =>
        new Hmac(key, algorithm, secret);

    private sealed class Hmac(SecurityKey key, string algorithm, byte[] secret) : SignatureProvider(key, algorithm)
    {
        private readonly HashAlgorithmName hash = new("SHA" + algorithm[2..]);

        public override byte[] Sign(byte[] input) => CryptographicOperations.HmacData(hash, secret, input);

        public override bool Sign(ReadOnlySpan<byte> data, Span<byte> destination, out int bytesWritten) =>
            CryptographicOperations.TryHmacData(hash, secret, data, destination, out bytesWritten);

        public override bool Verify(byte[] input, byte[] signature) =>
            Verify(input, 0, input.Length, signature, 0, signature.Length);

        public override bool Verify(
            byte[] input,
            int inputOffset,
            int inputLength,
            byte[] signature,
            int signatureOffset,
            int signatureLength
        ) =>
            CryptographicOperations.FixedTimeEquals(
                CryptographicOperations.HmacData(hash, secret, input.AsSpan(inputOffset, inputLength)),
                signature.AsSpan(signatureOffset, signatureLength)
            );

        protected override void Dispose(bool disposing) { }
    }
}
