using Loom.Core.Options;
using Loom.Platform;
using Loom.Server.Configuration;

namespace Loom.Server.Tests.Configuration;

[TestFixture]
internal sealed class ServeSettingsTests
{
    private const string Cluster =
        "e1@east=http://10.0.0.1:2380,e2@east/standby=http://10.0.0.2:2380,w1@west=http://10.0.1.1:2380,w1@west=http://10.0.1.1:2390,s1=http://10.0.2.1:2380";

    [Test]
    public void No_option_is_a_cluster_of_one_on_loopback()
    {
        ServeSettings settings = From([]);
        Assert.Multiple(() =>
        {
            Assert.That(settings.Store.Name, Is.EqualTo("default"));
            Assert.That(settings.Store.DataDirectory, Is.EqualTo("loom-data"));
            Assert.That(settings.ListenClientUrls, Is.EqualTo(new[] { "http://127.0.0.1:2379" }));
            Assert.That(settings.Store.AdvertiseClientUrls, Is.EqualTo(settings.ListenClientUrls));
            Assert.That(settings.Store.InitialCluster, Is.Empty);
            Assert.That(settings.Store.RequestTimeout, Is.EqualTo(TimeSpan.FromSeconds(7)));
        });
    }

    [TestCase("", 24 * 3600, 0)]
    [TestCase("--auto-compaction-retention=0", 0, 0)]
    [TestCase("--auto-compaction-retention 1", 3600, 0)]
    [TestCase("--auto-compaction-retention=72h", 72 * 3600, 0)]
    [TestCase("--auto-compaction-mode periodic --auto-compaction-retention=1h30m", 5400, 0)]
    [TestCase("--auto-compaction-retention=1000", 1000 * 3600, 0)]
    [TestCase("--auto-compaction-mode=revision --auto-compaction-retention=1000", 0, 1000)]
    [TestCase("--auto-compaction-mode=revision", 24 * 3600, 0)]
    public void Automatic_compaction_is_written_as_for_etcd(string arguments, int seconds, long revisions)
    {
        ServeSettings settings = From(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.That(
            (settings.Store.AutoCompactionPeriod.TotalSeconds, settings.Store.AutoCompactionRevisions),
            Is.EqualTo(((double)seconds, revisions))
        );
    }

    [TestCase("0", 0)]
    [TestCase("-1", -1)]
    [TestCase("8589934592", 8589934592)]
    public void The_quota_is_written_as_for_etcd(string text, long bytes) =>
        Assert.That(From(["--quota-backend-bytes=" + text]).Store.QuotaBytes, Is.EqualTo(bytes));

    [TestCase("", 600_000)]
    [TestCase("--watch-progress-notify-interval=5s", 5000)]
    [TestCase("--experimental-watch-progress-notify-interval=100ms", 100)]
    public void Watch_progress_has_both_of_its_names(string arguments, int milliseconds) =>
        Assert.That(
            From(
                arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            ).Store.WatchProgressInterval.TotalMilliseconds,
            Is.EqualTo(milliseconds)
        );

    [Test]
    public void Watch_progress_is_at_least_a_tenth_of_a_second() =>
        Assert.That(() => From(["--watch-progress-notify-interval=99ms"]), Throws.InstanceOf<ConfigurationException>());

    [Test]
    public void Members_carry_datacenter_role_and_several_urls()
    {
        IReadOnlyList<InitialMember> members = From(["--name=e1", "--initial-cluster", Cluster]).Store.InitialCluster;
        Assert.Multiple(() =>
        {
            Assert.That(
                members.Select(m => (m.Name, m.Datacenter, m.Role)),
                Is.EqualTo(
                    new[]
                    {
                        ("e1", "east", MemberRole.Voter),
                        ("e2", "east", MemberRole.Standby),
                        ("w1", "west", MemberRole.Voter),
                        ("s1", "s1", MemberRole.Voter),
                    }
                )
            );
            Assert.That(members[2].PeerUrls, Is.EqualTo(new[] { "http://10.0.1.1:2380", "http://10.0.1.1:2390" }));
        });
    }

    [Test]
    public void The_datacenter_follows_from_the_list() =>
        Assert.That(From(["--name", "w1", "--initial-cluster", Cluster]).Store.Datacenter, Is.EqualTo("west"));

    [TestCase("--initial-advertise-peer-urls", "http://10.0.9.1:2380")]
    [TestCase("--initial-cluster", "s1=http://10.0.9.1:2380")]
    public void Without_a_datacenter_the_one_that_the_cluster_knows_counts(string flag, string value) =>
        Assert.That(From(["--name", "s1", flag, value]).Store.Datacenter, Is.Null);

    [Test]
    public void A_round_trip_is_held_for_half_at_each_end() =>
        Assert.That(
            From(["--test-peer-delay", "west=20,south=7"]).Store.TestPeerDelays,
            Is.EqualTo(
                new Dictionary<string, TimeSpan>
                {
                    ["south"] = TimeSpan.FromMilliseconds(3.5),
                    ["west"] = TimeSpan.FromMilliseconds(10),
                }
            )
        );

    [TestCase("--auto-compaction-mode=hourly", "--auto-compaction-mode is 'hourly'", "periodic or revision")]
    [TestCase("--auto-compaction-mode=revision --auto-compaction-retention=1h", "is '1h'", "a number of revisions")]
    [TestCase("--auto-compaction-retention=soon", "is 'soon'", "a number of hours")]
    [TestCase("--auto-compaction-retention=10ms", "is '10ms'", "at least a second")]
    [TestCase("--auto-compaction-retention=-1", "is '-1'", "a number of hours")]
    [TestCase("--quota-backend-bytes=2GiB", "is '2GiB'", "a number of bytes")]
    [TestCase("--min-free-disk-bytes=-1", "is '-1'", "at least 0")]
    [TestCase("--name=x --initial-cluster a=http://h:1,b=http://h:2", "not in --initial-cluster", "--name")]
    [TestCase("--name=e1 --datacenter west --initial-cluster CLUSTER", "puts e1 into east", "e1@west")]
    [TestCase(
        "--name=e1 --initial-advertise-peer-urls http://h:9 --initial-cluster CLUSTER",
        "--initial-advertise-peer-urls has",
        "make them equal"
    )]
    [TestCase("--name=a --initial-cluster a=h:1", "not http://host:port", "http://")]
    [TestCase("--name=a --initial-cluster a@x=http://h:1,a@y=http://h:2", "two datacenters", "a@x")]
    [TestCase("--name=a --initial-cluster a@x/spare=http://h:1", "the role 'spare'", "/standby")]
    [TestCase("--name=a --initial-cluster a@x/standby=http://h:1", "only standbys", "/standby")]
    [TestCase("--name=a --initial-cluster a=http://h:1,b=http://h:1", "to a and to b", "URLs of its own")]
    [TestCase("--name=a --initial-cluster a", "not name@datacenter=url", "name@datacenter")]
    [TestCase(
        "--name=a --initial-cluster a=https://h:1",
        "--peer-cert-file and --peer-key-file must be given for https://h:1",
        "--peer-auto-tls"
    )]
    [TestCase(
        "--name=a --initial-cluster a=http://h:1,b=https://h:2",
        "must be given for https://h:2",
        "--peer-auto-tls"
    )]
    [TestCase(
        "--name=a --initial-cluster a=https://h:1 --peer-auto-tls --peer-cert-allowed-cn a --peer-cert-allowed-hostname b",
        "are both given",
        "one of them"
    )]
    [TestCase("--peer-key-file a.pem", "--peer-key-file is given without --peer-cert-file", "name both")]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379",
        "--cert-file and --key-file must be given for https://127.0.0.1:2379",
        "--auto-tls"
    )]
    [TestCase("--cert-file a.pem", "--cert-file is given without --key-file", "name both")]
    [TestCase("--key-file a.pem", "--key-file is given without --cert-file", "name both")]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --tls-min-version TLS1.1",
        "'TLS1.1'",
        "TLS1.2 or TLS1.3"
    )]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --tls-min-version TLS1.3 --tls-max-version TLS1.2",
        "--tls-min-version is TLS1.3",
        "no higher"
    )]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --cipher-suites TLS_NONE",
        "'TLS_NONE'",
        "names of suites"
    )]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --tls-min-version TLS1.3 --cipher-suites TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "not chosen",
        "--cipher-suites"
    )]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379,http://127.0.0.1:2379 --auto-tls",
        "one port serves either",
        "port of its own"
    )]
    [TestCase("--listen-client-urls http://db.example:2379", "a name cannot be listened on", "IP address")]
    [TestCase("--listen-client-urls 127.0.0.1:2379", "not http://host:port", "http://")]
    [TestCase("--heartbeat-interval 300", "less than 5 heartbeats", "1500")]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --client-cert-auth",
        "certificate of any public CA",
        "--trusted-ca-file"
    )]
    [TestCase(
        "--name a --initial-cluster a=https://h:1,b=https://i:1 --peer-cert-file c --peer-key-file k --peer-client-cert-auth",
        "certificate of any public CA",
        "--peer-trusted-ca-file"
    )]
    [TestCase(
        "--name a --initial-cluster a=https://h:1,b=https://i:1 --peer-auto-tls --peer-client-cert-auth",
        "certificate of any public CA",
        "--peer-trusted-ca-file"
    )]
    [TestCase("--election-timeout 60000", "at most 50s", "at most 50s")]
    [TestCase("--heartbeat-interval soon", "'soon'", "milliseconds")]
    [TestCase(
        "--placement-goal two-datacenters --name a --initial-cluster a@x=http://h:1,b@x=http://h:2",
        "two datacenters",
        "another datacenter"
    )]
    [TestCase("--placement-goal all", "majority or two-datacenters", "majority")]
    [TestCase("--initial-cluster-state old", "new or existing", "new")]
    [TestCase("--auth-token jwt,pub-key=a.pem", "names no sign-method", "RS256")]
    [TestCase("--auth-token other", "other", "simple, or jwt")]
    [TestCase("--auth-token-ttl 0", "at least 1", "at least 1")]
    [TestCase("--bcrypt-cost 32", "at most 31", "at most 31")]
    [TestCase("--max-concurrent-streams 0", "at least 1", "at least 1")]
    [TestCase("--max-request-bytes 12517377", "at most 12517376", "at most 12517376")]
    [TestCase("--test-peer-delay west", "DC=MS", "DC=MS")]
    public void A_fault_is_one_sentence_with_its_fix(string line, string problem, string fix)
    {
        string[] arguments = line.Replace("CLUSTER", Cluster, StringComparison.Ordinal).Split(' ');
        Assert.That(
            () => From(arguments),
            Throws.TypeOf<ConfigurationException>().With.Message.Contains(problem).And.Property("Fix").Contains(fix)
        );
    }

    /// <summary>The second line does what the fault of the first one says.</summary>
    [TestCase("--listen-client-urls https://127.0.0.1:2379", "--listen-client-urls https://127.0.0.1:2379 --auto-tls")]
    [TestCase("--cert-file c", "--cert-file c --key-file k")]
    [TestCase("--listen-client-urls http://db:2379", "--listen-client-urls http://0.0.0.0:2379")]
    [TestCase("--election-timeout 300", "--election-timeout 500")]
    [TestCase("--name x --initial-cluster a=http://h:1", "--name a --initial-cluster a=http://h:1")]
    [TestCase(
        "--name a --datacenter y --initial-cluster a@x=http://h:1",
        "--name a --datacenter y --initial-cluster a@y=http://h:1"
    )]
    [TestCase(
        "--name a --initial-cluster a=http://h:1 --initial-advertise-peer-urls http://h:2",
        "--name a --initial-cluster a=http://h:1"
    )]
    [TestCase("--name a --initial-cluster a/standby=http://h:1", "--name a --initial-cluster a=http://h:1")]
    [TestCase(
        "--placement-goal two-datacenters --name a --initial-cluster a@x=http://h:1,b@x=http://i:1",
        "--placement-goal two-datacenters --name a --initial-cluster a@x=http://h:1,b@y=http://i:1"
    )]
    [TestCase(
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --client-cert-auth",
        "--listen-client-urls https://127.0.0.1:2379 --auto-tls --client-cert-auth --trusted-ca-file ca.crt"
    )]
    [TestCase(
        "--auto-compaction-mode revision --auto-compaction-retention 1h",
        "--auto-compaction-mode revision --auto-compaction-retention 10000"
    )]
    [TestCase(
        "--listen-client-http-urls http://127.0.0.1:2378",
        "--listen-client-urls http://127.0.0.1:2379,http://127.0.0.1:2378"
    )]
    [TestCase("--peer-client-cert-file c", "--peer-cert-file c --peer-key-file k")]
    [TestCase("--discovery-srv example.org", "--name a --initial-cluster a=http://h:1")]
    public void Doing_what_a_fault_says_ends_it(string wrong, string mended)
    {
        Assert.That(() => From(wrong.Split(' ')), Throws.TypeOf<ConfigurationException>());
        Assert.That(() => From(mended.Split(' ')), Throws.Nothing);
    }

    [Test]
    public void A_fault_names_the_variable_that_it_came_from() =>
        Assert.That(
            () =>
                ServeSettings.From(
                    SettingSourcesTests.Read([], new Dictionary<string, string> { ["ETCD_ELECTION_TIMEOUT"] = "x" })
                ),
            Throws.TypeOf<ConfigurationException>().With.Message.Contains("(from ETCD_ELECTION_TIMEOUT)")
        );

    [Test]
    public void Tokens_and_the_cost_of_passwords_are_etcd_s_settings()
    {
        ServeSettings settings = From(["--auth-token", "simple", "--auth-token-ttl", "60", "--bcrypt-cost=4"]);
        Assert.That(
            (settings.Store.AuthTokenTimeToLive, settings.Store.PasswordCost),
            Is.EqualTo((TimeSpan.FromMinutes(1), 4))
        );
        Assert.That(
            (From([]).Store.AuthTokenTimeToLive, From([]).Store.PasswordCost),
            Is.EqualTo((TimeSpan.FromMinutes(5), 10))
        );
    }

    [Test]
    public void Etcd_s_own_default_for_streams_starts() =>
        Assert.That(From(["--max-concurrent-streams", "4294967295"]).MaxConcurrentStreams, Is.EqualTo(int.MaxValue));

    [Test]
    public void A_limit_above_ours_starts_with_ours_and_says_so()
    {
        ServeSettings settings = From(["--max-txn-ops=20000"]);
        Assert.That(settings.Limits.MaxTxnOperations, Is.EqualTo(10_000));
        Assert.That(settings.Warnings.Single(), Does.Contain("the limit here is 10000"));
        settings = From(["--max-txn-ops=10000"]);
        Assert.That(
            (settings.Limits.MaxTxnOperations, settings.Warnings.Count),
            Is.EqualTo((10_000, 0)),
            "what many set-ups ask for"
        );
    }

    /// <summary>What Go's crypto/tls lists, and the two short names that etcd knows beside them.</summary>
    [Test]
    public void Every_suite_that_etcd_can_be_given_is_known()
    {
        string[] shortened = ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"];
        string[] names =
        [
            "TLS_RSA_WITH_AES_128_CBC_SHA",
            "TLS_RSA_WITH_AES_256_CBC_SHA",
            "TLS_RSA_WITH_AES_128_GCM_SHA256",
            "TLS_RSA_WITH_AES_256_GCM_SHA384",
            "TLS_AES_128_GCM_SHA256",
            "TLS_AES_256_GCM_SHA384",
            "TLS_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
            "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
            "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
            "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_RSA_WITH_RC4_128_SHA",
            "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
            "TLS_RSA_WITH_AES_128_CBC_SHA256",
            "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
            "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
            "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
            "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
        ];
        ServeSettings settings = From([
            "--listen-client-urls",
            "https://127.0.0.1:2379",
            "--auto-tls",
            "--cipher-suites",
            string.Join(',', [.. shortened, .. names]),
        ]);
        Assert.That(
            settings.ClientTls!.CipherSuites.Select(suite => suite.ToString()),
            Is.EqualTo([.. shortened.Select(name => name + "_SHA256"), .. names])
        );
    }

    [TestCase(0, "0")]
    [TestCase(100, "100ms")]
    [TestCase(90_000, "90s")]
    [TestCase(7_200_000, "2h")]
    [TestCase(0.5, "0.5ms")]
    public void Durations_are_written_as_they_are_read(double milliseconds, string text)
    {
        TimeSpan duration = TimeSpan.FromMilliseconds(milliseconds);
        Assert.That(GoDuration.Write(duration), Is.EqualTo(text));
        Assert.That(GoDuration.Parse(text), Is.EqualTo(duration));
    }

    [TestCase("100ms", 100)]
    [TestCase("1m30s", 90_000)]
    [TestCase("1.5s", 1500)]
    public void Durations_are_Go_s(string text, int milliseconds) =>
        Assert.That(GoDuration.Parse(text), Is.EqualTo(TimeSpan.FromMilliseconds(milliseconds)));

    /// <summary>etcd has plain numbers where it takes no unit.</summary>
    [TestCase("--heartbeat-interval=250 --election-timeout=2500 --auth-token-ttl=60")]
    [TestCase("--heartbeat-interval=250ms --election-timeout=2.5s --auth-token-ttl=1m")]
    public void A_number_without_a_unit_is_a_duration_as_in_etcd(string arguments)
    {
        LoomOptions store = From(arguments.Split(' ')).Store;
        Assert.That(
            (store.HeartbeatInterval, store.ElectionTimeout, store.AuthTokenTimeToLive),
            Is.EqualTo((TimeSpan.FromMilliseconds(250), TimeSpan.FromMilliseconds(2500), TimeSpan.FromMinutes(1)))
        );
    }

    private static ServeSettings From(string[] arguments) => ServeSettings.From(SettingSourcesTests.Read(arguments));
}
