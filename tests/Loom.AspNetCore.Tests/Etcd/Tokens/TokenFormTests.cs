using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Loom.AspNetCore.Calls.Tokens;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Loom.AspNetCore.Tests.Etcd.Tokens;

/// <summary>
/// The bytes of a token, against signatures that the test makes with .NET alone.
/// </summary>
[TestFixture]
internal sealed class TokenFormTests
{
    private const long Now = 1_800_000_000;
    private const string Claims = """{"exp":1800000060,"revision":7,"username":"ann"}""";
    private static readonly byte[] Secret = RandomNumberGenerator.GetBytes(32);

    public static IEnumerable<string> Methods => TokenKey.Methods;

    [TestCaseSource(nameof(Methods))]
    [Category(Tier.Slow)]
    public void Tokens_that_dotnet_signs_are_valid_in_both_directions(string method)
    {
        HashAlgorithmName hash = new("SHA" + method[2..]);
        RSASignaturePadding padding = method[0] == 'P' ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1;
        using RSA rsa = RSA.Create(2048);
        using ECDsa curve = ECDsa.Create(
            method switch
            {
                "ES256" => ECCurve.NamedCurves.nistP256,
                "ES384" => ECCurve.NamedCurves.nistP384,
                _ => ECCurve.NamedCurves.nistP521,
            }
        );
        byte[] key =
            method[0] == 'H'
                ? Secret
                : Encoding.ASCII.GetBytes(
                    method[0] == 'E' ? curve.ExportPkcs8PrivateKeyPem() : rsa.ExportPkcs8PrivateKeyPem()
                );
        SignedTokens tokens = Tokens(TokenKey.Of(method, key, null));
        string content = Content(method, Claims);
        byte[] data = Encoding.ASCII.GetBytes(content);
        byte[] theirs = method[0] switch
        {
            'H' => CryptographicOperations.HmacData(hash, Secret, data),
            'E' => curve.SignData(data, hash),
            _ => rsa.SignData(data, hash, padding),
        };
        Assert.That(tokens.Read($"{content}.{Base64Url.EncodeToString(theirs)}"), Is.Not.Null);

        string issued = tokens.Issue("ann", 7);
        Assert.That(issued, Does.StartWith(content + "."));
        byte[] ours = Base64Url.DecodeFromChars(issued.AsSpan(content.Length + 1));
        bool isValid = method[0] switch
        {
            'H' => ours.SequenceEqual(theirs),
            'E' => curve.VerifyData(data, ours, hash),
            _ => rsa.VerifyData(data, ours, hash, padding),
        };
        Assert.That(isValid);
    }

    [TestCase(Claims, true)]
    [TestCase("""{"revision":7,"username":"ann"}""", true)]
    [TestCase("""{"revision":7.0,"username":"ann","iss":"other","aud":"other"}""", true)]
    [TestCase("""{"exp":1800000001,"nbf":1800000000,"revision":7,"username":"ann"}""", true)]
    [TestCase("""{"exp":1800000000,"revision":7,"username":"ann"}""", false)]
    [TestCase("""{"exp":0,"revision":7,"username":"ann"}""", false)]
    [TestCase("""{"exp":"soon","revision":7,"username":"ann"}""", false)]
    [TestCase("""{"exp":null,"revision":7,"username":"ann"}""", false)]
    [TestCase("""{"nbf":1800000001,"revision":7,"username":"ann"}""", false)]
    [TestCase("""{"revision":"7","username":"ann"}""", false)]
    [TestCase("""{"revision":7,"username":5}""", false)]
    [TestCase("""{"revision":7,"username":""}""", false)]
    [TestCase("""{"revision":7}""", false)]
    [TestCase("""{"username":"ann"}""", false)]
    [TestCase("[]", false)]
    [TestCase("no JSON", false)]
    public void A_signed_token_needs_a_user_and_a_revision_and_gets_no_extra_time(string claims, bool isValid) =>
        Assert.That(Tokens().Read(Sign(Content("HS256", claims), "SHA256")) is not null, Is.EqualTo(isValid));

    [TestCase("ann")]
    [TestCase("123")]
    [TestCase("2026-01-01T00:00:00Z")]
    [TestCase("Zoë <\"z\">")]
    public void A_token_names_its_user_exactly(string user)
    {
        LoomIdentity? read = Tokens().Read(Tokens().Issue(user, 1L << 40));
        Assert.That((read?.Statement?.User, read?.Statement?.Revision), Is.EqualTo((user, 1L << 40)));
    }

    [Test]
    public void Only_the_configured_method_and_a_whole_signature_count()
    {
        string content = Content("HS256", Claims);
        string good = Sign(content, "SHA256");
        string[] refused =
        [
            Sign(Content("HS512", Claims), "SHA512"),
            Content("none", Claims) + ".",
            content + ".",
            good[..^3],
            good + "..",
        ];
        Assert.That(Tokens().Read(good), Is.Not.Null);
        Assert.That(refused.Select(Tokens().Read), Is.All.Null);
    }

    [Test]
    public void A_damaged_token_is_refused_without_an_exception()
    {
        SignedTokens tokens = Tokens();
        string good = tokens.Issue("ann", 7);

        // The last letter has bits that the signature does not use.
        IEnumerable<string> damaged =
            from at in Enumerable.Range(0, good.Length - 1)
            from letter in ".A=é\0"
            where letter != good[at]
            select good[..at] + letter + good[(at + 1)..];
        Assert.That(damaged.Select(tokens.Read), Is.All.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_certificate_checks_tokens_from_many_threads()
    {
        using RSA rsa = RSA.Create(2048);
        using X509Certificate2 certificate = new CertificateRequest(
            "CN=tokens",
            rsa,
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1
        ).CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        byte[] key = Encoding.ASCII.GetBytes(rsa.ExportPkcs8PrivateKeyPem());
        SignedTokens tokens = Tokens(TokenKey.Of("RS256", key, certificate.ExportCertificatePem()));
        Assert.That(
            ParallelEnumerable
                .Range(0, 200)
                .WithDegreeOfParallelism(8)
                .Select(n => tokens.Read(tokens.Issue("ann", n))),
            Is.All.Not.Null
        );
        Assert.That(
            () => TokenKey.Of("RS256", Encoding.ASCII.GetBytes(rsa.ExportSubjectPublicKeyInfoPem()), null),
            Throws.InstanceOf<CryptographicException>(),
            "a public key in place of the private one"
        );
    }

    private static SignedTokens Tokens(TokenKey? key = null) =>
        new(
            key ?? TokenKey.Of("HS256", Secret, null),
            TimeSpan.FromMinutes(1),
            new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(Now))
        );

    private static string Content(string method, string claims) =>
        $"{Encode($$"""{"alg":"{{method}}","typ":"JWT"}""")}.{Encode(claims)}";

    private static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));

    private static string Sign(string content, string hash) =>
        $"{content}.{Base64Url.EncodeToString(CryptographicOperations.HmacData(new(hash), Secret, Encoding.ASCII.GetBytes(content)))}";
}
