using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls.Tokens;
using Loom.Core.Options;
using Loom.Etcd.Protos;
using Loom.Server.Configuration;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd.Tokens;

/// <summary>
/// Tokens of <c>--auth-token jwt</c>: every method, what ends one, those of a real etcd, and three members.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class SignedTokensTests
{
    private const string Password = "secret";
    private string directory = "";

    [SetUp]
    public void MakeKeys()
    {
        directory = Directory.CreateTempSubdirectory("loom-jwt-").FullName;
        using RSA rsa = RSA.Create(2048);
        Write("rsa", rsa.ExportPkcs8PrivateKeyPem(), rsa.ExportSubjectPublicKeyInfoPem());
        foreach (
            (string name, ECCurve curve) in ((string, ECCurve)[])
                [
                    ("ES256", ECCurve.NamedCurves.nistP256),
                    ("ES384", ECCurve.NamedCurves.nistP384),
                    ("ES512", ECCurve.NamedCurves.nistP521),
                ]
        )
        {
            using ECDsa pair = ECDsa.Create(curve);
            Write(name, pair.ExportECPrivateKeyPem(), pair.ExportSubjectPublicKeyInfoPem());
        }

        Write("secret", "a secret that only the members have", "");
    }

    [TearDown]
    public void DeleteKeys() => Directory.Delete(directory, recursive: true);

    public static IEnumerable<string> Methods => TokenKey.Methods;

    [TestCaseSource(nameof(Methods))]
    public void A_token_is_good_for_who_has_the_key_and_for_its_time(string method)
    {
        string file =
            method[0] == 'H' ? "secret"
            : method[0] == 'E' ? method
            : "rsa";
        string text = $"jwt,sign-method={method},priv-key={At(file)}.key";
        SignedTokens issuer = SignedTokensText.Read(text, "");
        string token = issuer.Issue("ann", 7);
        Assert.That(issuer.Read(token), Is.Not.Null);
        Assert.That(SignedTokensText.Read(text, "").Read(token), Is.Not.Null, "another member");
        Assert.That(issuer.Read(token[..^4] + "AAAA"), Is.Null);
        Assert.That(issuer.Read("x" + token), Is.Null);
        Assert.That(
            SignedTokensText.Read(text + ",ttl=1us", "").Issue("ann", 7) is { } old && issuer.Read(old) is null,
            Is.True,
            "its time is over"
        );
        foreach (string none in (string[])["", ".", "..", "a.b", "abcdefghijklmnop.7", "a.b.c.d", "é.é.é"])
        {
            Assert.That(issuer.Read(none), Is.Null, none);
        }

        if (method[0] != 'H')
        {
            SignedTokens checker = SignedTokensText.Read($"jwt,sign-method={method},pub-key={At(file)}.pub", "");
            Assert.That(checker.Read(token), Is.Not.Null);
            Assert.That(() => checker.Issue("ann", 7), Throws.TypeOf<RpcException>());
        }
    }

    [TestCase("\"exp\":9999999999", true)]
    [TestCase("\"exp\":\"9999999999\"", false)]
    [TestCase("\"nbf\":1", true)]
    [TestCase("\"nbf\":\"1\"", false)]
    [TestCase("\"jti\":\"17\"", true)]
    [TestCase("\"jti\":17", false)]
    public void A_registered_claim_must_have_its_standard_type(string claim, bool isGood)
    {
        static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
        string signed = Encode("""{"alg":"HS256"}""") + "." + Encode($$"""{"username":"ann","revision":3,{{claim}}}""");
        byte[] signature = HMACSHA256.HashData(
            File.ReadAllBytes(At("secret") + ".key"),
            Encoding.UTF8.GetBytes(signed)
        );
        SignedTokens tokens = SignedTokensText.Read($"jwt,sign-method=HS256,priv-key={At("secret")}.key", "");
        Assert.That(tokens.Read(signed + "." + Base64Url.EncodeToString(signature)) is not null, Is.EqualTo(isGood));
    }

    [TestCase("jwt", "sign-method")]
    [TestCase("jwt,sign-method=none", "use one of RS256")]
    [TestCase("jwt,sign-method=EdDSA,priv-key=rsa.key", "use one of RS256")]
    [TestCase("jwt,sign-method=RS256", "no key is given")]
    [TestCase("jwt,sign-method=HS256,pub-key=secret.key", "priv-key")]
    [TestCase("jwt,sign-method=RS256,priv-key=absent", "cannot be read")]
    [TestCase("jwt,sign-method=RS256,priv-key=secret.key", "cannot be used")]
    [TestCase("jwt,sign-method=ES256,priv-key=ES384.key", "256 bits")]
    [TestCase("jwt,sign-method=ES256,priv-key=ES256.key,ttl=soon", "such as 10m")]
    [TestCase("jwt,sign-method=ES256,key=ES256.key", "priv-key=FILE")]
    public void What_is_wrong_is_said_at_start(string text, string words)
    {
        string located = text.Replace("-key=", "-key=" + directory + "/", StringComparison.Ordinal);
        ConfigurationException wrong = Assert.Throws<ConfigurationException>(() => SignedTokensText.Read(located, ""))!;
        Assert.That(wrong.Message + wrong.Fix, Does.Contain(words));
    }

    [Test]
    public void The_two_keys_must_belong_together()
    {
        using RSA other = RSA.Create(2048);
        Write("other", other.ExportRSAPrivateKeyPem(), "");
        Assert.That(
            () =>
                SignedTokensText.Read($"jwt,sign-method=PS256,priv-key={At("other")}.key,pub-key={At("rsa")}.pub", ""),
            Throws.TypeOf<ConfigurationException>().With.Message.Contains("of the private key")
        );
    }

    /// <summary>
    /// Goal: a token of etcd's own making is good here, so that members may be replaced one by one, and ends no later
    /// than there. Method: the same key and the same users at both.
    /// </summary>
    [TestCase(EtcdRelease.V34)]
    [TestCase(EtcdRelease.V35, Category = Tier.Full)]
    public async Task A_token_of_etcd_is_good_here_until_the_password_changes(EtcdRelease release)
    {
        string setting = $"jwt,sign-method=RS256,priv-key={At("rsa")}.key,pub-key={At("rsa")}.pub,ttl=10m";
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release, "--auth-token", setting);
        await using TestNode node = await TestNode.StartAsync(
            settings => settings with { SignedTokens = SignedTokensText.Read(setting, "") },
            new LoomOptions { PasswordCost = 4 }
        );
        foreach (ChannelBase channel in (ChannelBase[])[etcd.Channel, node.Channel])
        {
            Auth.AuthClient auth = new(channel);
            await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = Password });
            await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
            await auth.AuthEnableAsync(new AuthEnableRequest());
        }

        string theirs = await LoginAsync(etcd.Channel),
            ours = await LoginAsync(node.Channel);
        await PutAsync(node.Channel, theirs);
        await PutAsync(node.Channel, ours);
        await PutAsync(etcd.Channel, ours);
        await node.Store.Auth.AddRoleAsync("another");
        await PutAsync(node.Channel, theirs);
        await node.Store.Auth.ChangePasswordAsync("root", Password);
        foreach (
            string token in (string[])
                [
                    theirs,
                    ours,
                    SignedTokensText.Read(setting, "").Issue("root", 1000),
                    SignedTokensText.Read(setting, "").Issue("eve", 3),
                ]
        )
        {
            Assert.That(
                async () => await PutAsync(node.Channel, token),
                Throws
                    .TypeOf<RpcException>()
                    .With.Property("Status")
                    .Property("Detail")
                    .EqualTo("etcdserver: invalid auth token")
            );
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Etcdctl_works_with_users_over_three_members()
    {
        Interop.Require("etcdctl");
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        await cluster.StartAllWithAsync(
            "--auth-token",
            $"jwt,sign-method=ES256,priv-key={At("ES256")}.key",
            "--bcrypt-cost",
            "4"
        );
        string all = string.Join(',', Enumerable.Range(0, cluster.Count).Select(cluster.Endpoint));
        string Ctl(params string[] arguments) => Interop.Run("etcdctl", ["--endpoints", all, .. arguments]);
        Ctl("user", "add", "root:" + Password);
        Ctl("user", "grant-role", "root", "root");
        Ctl("auth", "enable");
        for (int i = 0; i < 6; i++)
        {
            Assert.That(Ctl("--user", "root:" + Password, "put", $"k{i}", "v"), Is.EqualTo("OK\n"));
        }

        using Grpc.Net.Client.GrpcChannel first = Grpc.Net.Client.GrpcChannel.ForAddress(cluster.ClientUrl(0));
        string token = await LoginAsync(first);
        for (int i = 0; i < cluster.Count; i++)
        {
            using Grpc.Net.Client.GrpcChannel member = Grpc.Net.Client.GrpcChannel.ForAddress(cluster.ClientUrl(i));
            await PutAsync(member, token);
        }
    }

    private static async Task<string> LoginAsync(ChannelBase channel) =>
        (
            await new Auth.AuthClient(channel).AuthenticateAsync(
                new AuthenticateRequest { Name = "root", Password = Password }
            )
        ).Token;

    private static async Task PutAsync(ChannelBase channel, string token) =>
        await new KV.KVClient(channel).PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("a") },
            new Metadata { { "token", token } }
        );

    private string At(string file) => Path.Combine(directory, file);

    private void Write(string name, string privateKey, string publicKey)
    {
        File.WriteAllText(At(name + ".key"), privateKey, Encoding.ASCII);
        File.WriteAllText(At(name + ".pub"), publicKey, Encoding.ASCII);
    }
}
