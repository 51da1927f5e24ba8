using System.Collections;
using Loom.Core.Options;
using Loom.Server.Configuration;
using Loom.TestSupport;

namespace Loom.Server.Tests.Configuration;

[TestFixture]
internal sealed class SettingSourcesTests
{
    /// <summary>Each row gives some of: flag, LOOM_, ETCD_, file; the first that is there must win.</summary>
    [TestCase("f", "l", "e", "j", "f")]
    [TestCase(null, "l", "e", "j", "l")]
    [TestCase(null, null, "e", "j", "e")]
    [TestCase(null, null, null, "j", "j")]
    [TestCase(null, null, null, null, "default")]
    [TestCase("f", null, null, "j", "f")]
    [TestCase(null, "l", null, "j", "l")]
    [TestCase("f", null, "e", null, "f")]
    public void The_first_source_wins(string? flag, string? loom, string? etcd, string? file, string expected)
    {
        Dictionary<string, string> environment = new();
        if (loom is not null)
        {
            environment["LOOM_NAME"] = loom;
        }

        if (etcd is not null)
        {
            environment["ETCD_NAME"] = etcd;
        }

        string[] arguments = flag is null ? ["--config-file", "c.json"] : ["--name", flag, "--config-file", "c.json"];
        SettingSources sources = Read(arguments, environment, file is null ? "{}" : $$"""{ "name": "{{file}}" }""");
        Assert.That(sources.Text("name"), Is.EqualTo(expected));
    }

    [TestCase("--name x")]
    [TestCase("-name x")]
    [TestCase("--name=x")]
    [TestCase("-name=x")]
    [TestCase("--name y --name x")]
    [TestCase("--name=y -name x")]
    [TestCase("--pre-vote --name x")]
    [TestCase("--pre-vote=false --name x")]
    public void Flags_are_read_as_etcd_reads_them(string line) =>
        Assert.That(Read(line.Split(' ')).Text("name"), Is.EqualTo("x"));

    [Test]
    public void A_flag_of_etcd_without_a_meaning_is_accepted_with_one_line()
    {
        SettingSources sources = Read(
            ["--max-wals=5", "--enable-v2", "--backend-batch-limit", "8589934592", "--max-learners", "2"],
            new Dictionary<string, string> { ["ETCD_MAX_SNAPSHOTS"] = "3" }
        );
        Assert.That(
            sources.Warnings,
            Is.EquivalentTo(
                new[]
                {
                    "--max-wals has no meaning in Loom and is ignored",
                    "--enable-v2 has no meaning in Loom and is ignored",
                    "--backend-batch-limit has no meaning in Loom and is ignored",
                    "ETCD_MAX_SNAPSHOTS has no meaning in Loom and is ignored",
                    "--max-learners has no meaning in Loom and is ignored",
                }
            )
        );
    }

    [TestCase("--ca-file=/etc/ca.pem", "--trusted-ca-file")]
    [TestCase("--client-crl-file=/etc/crl.pem", "renew the CA")]
    [TestCase("--force-new-cluster", "loom recover DIR")]
    [TestCase("--discovery=https://discovery.etcd.io/x", "--initial-cluster")]
    public void A_flag_whose_promise_would_be_broken_is_refused(string flag, string fix) =>
        Assert.That(() => Read([flag]), Throws.TypeOf<ConfigurationException>().With.Property("Fix").Contains(fix));

    [TestCase("--cert-file=")]
    [TestCase("--client-cert-auth=false")]
    [TestCase("--force-new-cluster=false")]
    public void Such_a_flag_that_is_off_starts(string flag) => Assert.That(() => Read([flag]), Throws.Nothing);

    [TestCase("--nmae=x", "--name")]
    [TestCase("--data-dri", "--data-dir")]
    [TestCase("--initial-clustr=x", "--initial-cluster")]
    public void An_unknown_flag_is_an_error_that_names_the_nearest(string flag, string near) =>
        Assert.That(
            () => Read([flag]),
            Throws.TypeOf<ConfigurationException>().With.Property("Fix").Contains($"did you mean {near}?")
        );

    [Test]
    public void A_message_about_a_key_of_the_file_names_the_key()
    {
        Assert.That(
            Read(["--config-file", "c"], null, "max-wals: 5").Warnings.Single(),
            Is.EqualTo("'max-wals' in c has no meaning in Loom and is ignored")
        );
        Assert.That(
            () => Read(["--config-file", "c"], null, "force-new-cluster: true"),
            Throws.TypeOf<ConfigurationException>().With.Message.StartsWith("'force-new-cluster' in c is not")
        );
    }

    [Test]
    public void An_unknown_key_of_the_file_is_an_error() =>
        Assert.That(
            () => Read(["--config-file", "c"], null, """{ "nmae": "x" }"""),
            Throws.TypeOf<ConfigurationException>().With.Property("Fix").EqualTo("did you mean name?")
        );

    [Test]
    public void The_file_may_be_named_by_a_variable_and_hold_comments_lists_numbers_and_switches()
    {
        SettingSources sources = Read(
            [],
            new Dictionary<string, string> { ["LOOM_CONFIG_FILE"] = "c" },
            """
            { // the east
              "initial-cluster": ["a@x=http://h:1", "b@y=http://h:2"], "heartbeat-interval": 50, "pre-vote": true, }
            """
        );
        Assert.Multiple(() =>
        {
            Assert.That(sources.Text("initial-cluster"), Is.EqualTo("a@x=http://h:1,b@y=http://h:2"));
            Assert.That(sources.Text("heartbeat-interval"), Is.EqualTo("50"));
        });
    }

    [TestCase("{\n\t\"name\":\t\"a\\/\\\\é😀+\"\n}", "a/\\é😀+")]
    [TestCase("""{ "name": "null" }""", "null")]
    [TestCase("""{ "name": null }""", "")]
    public void JSON_keeps_its_own_spaces_and_escapes(string text, string name) =>
        Assert.That(SettingFile.Read("c", _ => text).Single(), Is.EqualTo(("name", name)));

    [TestCase("name: &a [*a]", "'name' in c is neither")]
    [TestCase("{ name: x }", "c is not JSON: line 1")]
    [TestCase("name: [", "c is not YAML: line ")]
    [TestCase("some words", "c does not hold settings")]
    [TestCase("client-transport-security:\n  cert-fiel: x", "unknown setting 'cert-fiel' in c")]
    public void A_file_that_cannot_be_read_is_refused_with_its_line(string text, string problem) =>
        Assert.That(
            () => Read(["--config-file", "c"], null, text),
            Throws.TypeOf<ConfigurationException>().With.Message.StartsWith(problem)
        );

    /// <summary>As operators of Patroni and others write it, with the keys of etcd's own sample.</summary>
    [Test]
    public void The_YAML_file_of_an_etcd_member_starts_a_node()
    {
        ServeSettings settings = ServeSettings.From(
            Read(
                ["--config-file", "etcd.conf.yml"],
                null,
                """
                # this machine
                name: 'db1'
                data-dir: /var/lib/etcd
                wal-dir:
                snapshot-count: 10000
                heartbeat-interval: 100
                election-timeout: 1000
                quota-backend-bytes: 0
                listen-peer-urls: https://10.0.0.1:2380
                listen-client-urls: https://10.0.0.1:2379,http://127.0.0.1:2379
                max-snapshots: 5
                cors:
                initial-advertise-peer-urls: https://10.0.0.1:2380
                advertise-client-urls: https://10.0.0.1:2379
                discovery:
                discovery-fallback: 'proxy'
                initial-cluster: "db1=https://10.0.0.1:2380,db2=https://10.0.0.2:2380,db3=https://10.0.0.3:2380"
                initial-cluster-token: 'etcd-cluster'
                initial-cluster-state: 'new'
                strict-reconfig-check: false
                enable-v2: true
                enable-pprof: true
                proxy: 'off'
                client-transport-security:
                  cert-file: /etc/etcd/server.crt
                  key-file: /etc/etcd/server.key
                  client-cert-auth: true
                  trusted-ca-file: /etc/etcd/ca.crt
                  auto-tls: false
                peer-transport-security:
                  cert-file: /etc/etcd/peer.crt
                  key-file: /etc/etcd/peer.key
                  client-cert-auth: true
                  trusted-ca-file: /etc/etcd/peer-ca.crt
                  allowed-cn: db
                self-signed-cert-validity: 1
                log-level: info
                logger: zap
                log-outputs: [stderr]
                force-new-cluster: false
                auto-compaction-mode: periodic
                auto-compaction-retention: "1"
                cipher-suites: [
                  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
                  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305
                ]
                """
            )
        );
        Assert.Multiple(() =>
        {
            Assert.That(
                (
                    settings.Store.Name,
                    settings.Store.DataDirectory,
                    settings.Store.InitialCluster.Count,
                    settings.Store.SnapshotCount
                ),
                Is.EqualTo(("db1", "/var/lib/etcd", 3, 10_000L))
            );
            Assert.That(
                (
                    settings.ClientTls!.TrustedCaFile,
                    settings.ClientTls.ClientCertificateRequired,
                    settings.ClientTls.CipherSuites.Count
                ),
                Is.EqualTo(("/etc/etcd/ca.crt", true, 2))
            );
            Assert.That(
                (
                    settings.Store.PeerTls!.CertificateFile,
                    settings.Store.PeerTls.TrustedCaFile,
                    settings.Store.PeerTls.AllowedCommonNames.Single()
                ),
                Is.EqualTo(("/etc/etcd/peer.crt", "/etc/etcd/peer-ca.crt", "db"))
            );
        });
    }

    [Test]
    public void An_empty_variable_counts_as_not_given() =>
        Assert.That(
            Read([], new Dictionary<string, string> { ["ETCD_INITIAL_CLUSTER"] = "" }).IsGiven("initial-cluster"),
            Is.False
        );

    [TestCase("LOOM_DATADIR", "did you mean LOOM_DATA_DIR?")]
    [TestCase("ETCD_INITIAL_CLUSTERS", "did you mean ETCD_INITIAL_CLUSTER?")]
    public void A_misspelt_setting_ends_the_start(string variable, string fix) =>
        Assert.That(
            () => Read([], new Dictionary<string, string> { [variable] = "2379" }),
            Throws.TypeOf<ConfigurationException>().With.Message.Contains(variable).And.Property("Fix").Contains(fix)
        );

    [TestCase("LOOM_VERSION")]
    [TestCase("LOOM_GREETING")]
    [TestCase("LOOM_HOME")]
    public void A_variable_that_is_near_no_setting_gives_a_warning(string variable) =>
        Assert.That(
            Read([], new Dictionary<string, string> { [variable] = "1.2" }).Warnings,
            Is.EqualTo(new[] { $"{variable} is not a setting of loom serve and is ignored" })
        );

    /// <summary>Images of etcd set variables of their own, and the client commands have theirs.</summary>
    [Test]
    public void A_variable_that_others_use_does_not_end_the_start()
    {
        SettingSources sources = Read(
            [],
            new Dictionary<string, string>
            {
                ["ETCD_VERSION"] = "3.5.9",
                ["ETCD_ON_K8S"] = "x",
                ["LOOM_USER"] = "ann",
                ["LOOM_ENDPOINTS"] = "a:1",
                ["ETCD_UNSUPPORTED_ARCH"] = "arm64",
            }
        );
        Assert.That(
            sources.Warnings,
            Is.EqualTo(
                new[]
                {
                    "ETCD_ON_K8S is not a setting of loom serve and is ignored",
                    "ETCD_VERSION is not a setting of loom serve and is ignored",
                }
            )
        );
    }

    /// <summary>What Kubernetes gives every container of a namespace with the services loom and loom-peers.</summary>
    [Test]
    public void The_variables_of_a_Kubernetes_service_are_one_warning()
    {
        Dictionary<string, string> variables = new()
        {
            ["LOOM_SERVICE_HOST"] = "10.96.0.7",
            ["LOOM_SERVICE_PORT"] = "2379",
            ["LOOM_SERVICE_PORT_CLIENT"] = "2379",
            ["LOOM_PORT"] = "tcp://10.96.0.7:2379",
            ["LOOM_PORT_2379_TCP"] = "tcp://10.96.0.7:2379",
            ["LOOM_PORT_2379_TCP_PROTO"] = "tcp",
            ["LOOM_PORT_2379_TCP_PORT"] = "2379",
            ["LOOM_PORT_2379_TCP_ADDR"] = "10.96.0.7",
            ["LOOM_PEERS_SERVICE_HOST"] = "10.96.0.8",
            ["LOOM_PEERS_PORT"] = "tcp://10.96.0.8:2380",
        };
        Assert.That(
            Read([], variables).Warnings.Single(),
            Is.EqualTo(
                "LOOM_PEERS_PORT and 9 more like it describe a Kubernetes service: they are no settings and are ignored"
            )
        );
    }

    /// <summary>All flags that etcd 3.4.23 prints must be known: a unit file may hold any of them.</summary>
    [Test]
    public void Every_flag_of_the_installed_etcd_is_known()
    {
        string help = Interop.Run("etcd", ["--help"]);
        string[] flags =
        [
            .. System
                .Text.RegularExpressions.Regex.Matches(
                    help,
                    @"^  --([a-z0-9-]+)",
                    System.Text.RegularExpressions.RegexOptions.Multiline
                )
                .Select(m => m.Groups[1].Value),
        ];
        Assert.That(flags, Has.Length.GreaterThan(70));
        Assert.That(flags.Where(f => SettingTable.Find(f) is null && f is not ("version" or "help")), Is.Empty);
    }

    internal static SettingSources Read(string[] arguments, IDictionary? environment = null, string file = "{}") =>
        SettingSources.Read(arguments, environment ?? new Dictionary<string, string>(), _ => file);
}
