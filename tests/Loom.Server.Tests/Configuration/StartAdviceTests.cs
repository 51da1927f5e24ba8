using Loom.Core.Options;
using Loom.Server.Configuration;

namespace Loom.Server.Tests.Configuration;

/// <summary>
/// Goal: a start that was refused works when the operator does what the hint says. Method: the wrong settings, a part
/// of their hint, and the settings as they are after it.
/// </summary>
[TestFixture]
internal sealed class StartAdviceTests
{
    private const string Observer = "--observer --seeds http://loom:2380";
    private const string Protected = "--allow-anonymous=false";
    private const string Everywhere = "--listen-client-urls http://0.0.0.0:2379";
    private const string Image = $"{Protected} {Everywhere}";
    private const string ListenHere = "--listen-client-urls https://127.0.0.1:2379";

    [TestCase(
        "--listen-client-urls 127.0.0.1:2379",
        "write http://host:port",
        "--listen-client-urls http://127.0.0.1:2379"
    )]
    [TestCase("--listen-client-urls http://nothere:2379", "127.0.0.1", "--listen-client-urls http://127.0.0.1:2379")]
    [TestCase("--listen-peer-urls unix://socket", "write http://host:port", "--listen-peer-urls http://127.0.0.1:2380")]
    [TestCase("--observer", "--seeds http://", Observer)]
    [TestCase("--seeds http://loom:2380", "add --observer", Observer)]
    [TestCase("--observer --seeds loom:2380", "write http://host:port", Observer)]
    [TestCase($"{Observer} --initial-cluster default=http://127.0.0.1:1", "--initial-cluster to the members", Observer)]
    [TestCase($"{Observer} --read-leases", "--read-leases to the members", Observer)]
    [TestCase($"{Observer} --backup-dir b", "--backup-dir to the members", Observer)]
    [TestCase($"{Observer} --peer-auto-tls", "--data-dir", $"{Observer} --peer-auto-tls --data-dir d")]
    [TestCase(
        "--observer --seeds https://loom:2380",
        "name the two files",
        "--observer --seeds https://loom:2380 --peer-cert-file a.pem --peer-key-file a.key"
    )]
    [TestCase(Image, "LOOM_ROOT_PASSWORD", $"{Image} --root-password secret")]
    [TestCase(Image, "LOOM_ALLOW_ANONYMOUS=true", $"{Everywhere} --allow-anonymous=true")]
    [TestCase(
        $"{Image} --cert-file a.pem --key-file a.key --trusted-ca-file ca.pem",
        "https",
        $"{Protected} --listen-client-urls https://0.0.0.0:2379 --cert-file a.pem --key-file a.key --trusted-ca-file ca.pem"
    )]
    [TestCase(
        $"{Protected} --listen-peer-urls http://0.0.0.0:2380",
        "LOOM_ROOT_PASSWORD",
        $"{Protected} --listen-peer-urls http://0.0.0.0:2380 --root-password secret"
    )]
    [TestCase(
        $"{Image} {Observer}",
        "LOOM_OBSERVER_USER",
        $"{Image} {Observer} --observer-user root --observer-password secret"
    )]
    [TestCase($"{Observer} --root-password secret", "--root-password to the members", Observer)]
    [TestCase("--nmae x", "did you mean --name?", "--name x")]
    [TestCase("--name", "write --name=VALUE", "--name=VALUE")]
    [TestCase("--heartbeat-interval 0", "such as 100ms", "--heartbeat-interval 100")]
    [TestCase("--election-timeout 60000", "at most 50s", "--election-timeout 5000")]
    [TestCase(
        $"{ListenHere} --cert-file a.pem",
        "the certificate and its private key",
        $"{ListenHere} --cert-file a.pem --key-file a.key"
    )]
    [TestCase(ListenHere, "--auto-tls", $"{ListenHere} --auto-tls")]
    [TestCase(
        "--initial-cluster default=http://127.0.0.1:1,b=http://127.0.0.1:1",
        "URLs of its own",
        "--initial-cluster default=http://127.0.0.1:1,b=http://127.0.0.1:2"
    )]
    [TestCase(
        "--initial-cluster default=http://127.0.0.1:2379,b=http://127.0.0.1:2",
        "a port of their own",
        "--initial-cluster default=http://127.0.0.1:2379,b=http://127.0.0.1:2 --listen-client-urls http://127.0.0.1:2378"
    )]
    [TestCase(
        "--listen-peer-urls http://0.0.0.0:2379",
        "a port of their own",
        "--listen-peer-urls http://0.0.0.0:2379 --listen-client-urls http://127.0.0.1:2378"
    )]
    [TestCase(
        "--initial-cluster b=http://127.0.0.1:1",
        "set --name to one of the listed names",
        "--initial-cluster b=http://127.0.0.1:1 --name b"
    )]
    [TestCase(
        "--initial-cluster default@east/standby=http://127.0.0.1:1",
        "leave /standby out",
        "--initial-cluster default@east=http://127.0.0.1:1"
    )]
    public void A_refused_start_is_taken_once_its_hint_is_followed(string wrong, string hint, string mended)
    {
        Assert.That(() => Read(wrong), Throws.TypeOf<ConfigurationException>().With.Property("Fix").Contains(hint));
        Assert.That(() => Read(mended), Throws.Nothing);
    }

    private static ServeSettings Read(string arguments) =>
        ServeSettings.From(SettingSourcesTests.Read(arguments.Split(' ')));
}
