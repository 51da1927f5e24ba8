using System.Reflection;
using System.Security.Authentication;
using System.Text;
using Loom.Store.Hosting;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>
/// Goal: every setting of the library can stand in configuration as an operator writes it, and what is no setting ends
/// the start.
/// </summary>
internal sealed class LoomConfigurationTests
{
    [Test]
    public void Every_option_has_a_key()
    {
        string[] options =
        [
            .. Names(typeof(LoomOptions))
                .Where(name =>
                    name
                        is not (
                            nameof(LoomOptions.LoggerFactory)
                            or nameof(LoomOptions.BackupStorage)
                            or nameof(LoomOptions.JsonOptions)
                        )
                ),
            .. Names(typeof(TlsOptions)).Select(name => "PeerTls:" + name),
        ];
        Assert.That(LoomConfiguration.KeyNames, Is.EquivalentTo(options));
    }

    [TestCase("InitialCluster=a@east=http://a:1,b@west=http://b:1")]
    [TestCase("InitialCluster:0=a@east=http://a:1", "InitialCluster:1=b@west=http://b:1")]
    [TestCase("Seeds=http://a:1, http://b:1")]
    [TestCase("Seeds:0=http://a:1", "Seeds:1=http://b:1")]
    public void The_binder_of_dotnet_keeps_the_servers(params string[] settings)
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                settings.Select(one => one.Split('=', 2)).ToDictionary(one => $"Loom:{one[0]}", string? (one) => one[1])
            )
            .Build();

        LoomOptions options = configuration.GetSection("Loom").Get<LoomOptions>()!;

        Assert.That(
            options.InitialCluster.SelectMany(member => member.PeerUrls).Concat(options.Seeds),
            Is.EqualTo(["http://a:1", "http://b:1"])
        );
    }

    /// <summary>The sample of docs/embed/three-servers.md.</summary>
    [Test]
    public void The_documented_section_binds()
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "embed", "three-servers.md"));
        string json = page[page.IndexOf("```json", StringComparison.Ordinal)..].Split("```")[1]["json".Length..];
        LoomOptions options = Bind(json, out string faults);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(faults, Is.Empty);
            Assert.That(
                options.InitialCluster.Select(member => $"{member.Name}@{member.Datacenter}={member.PeerUrls[0]}"),
                Is.EqualTo(
                    new[]
                    {
                        "east1@east=https://10.0.1.1:2380",
                        "west1@west=https://10.0.2.1:2380",
                        "south1@south=https://10.0.3.1:2380",
                    }
                )
            );
            Assert.That(options.AutoCompactionPeriod, Is.EqualTo(TimeSpan.FromDays(1)));
            Assert.That(options.PeerTls!.TrustedCaFile, Is.EqualTo("/etc/loom/peer-ca.crt"));
        }
    }

    [TestCase("5s", 5000)]
    [TestCase("100ms", 100)]
    [TestCase("1m30s", 90_000)]
    [TestCase("00:00:05", 5000)]
    [TestCase("1.00:00:00", 86_400_000)]
    public void Durations_are_written_in_two_ways(string text, int milliseconds)
    {
        LoomOptions options = Bind("{\"Loom\":{\"RequestTimeout\":\"" + text + "\"}}", out string faults);
        Assert.That((options.RequestTimeout.TotalMilliseconds, faults), Is.EqualTo(((double)milliseconds, "")));
    }

    [TestCase(
        """[{"Name":"a","Datacenter":"east","PeerUrls":["http://a:1"]},{"Name":"b","Role":"standby","PeerUrls":"http://b:1"}]"""
    )]
    [TestCase("\"a@east=http://a:1,b@b/standby=http://b:1\"")]
    [TestCase("\"a@east=http://a:1,b/standby=http://b:1\"")]
    [TestCase("""["a@east=http://a:1","b@b/standby=http://b:1"]""")]
    public void Members_are_text_or_objects(string json)
    {
        LoomOptions options = Bind("{\"Loom\":{\"InitialCluster\":" + json + "}}", out string faults);
        Assert.That(faults, Is.Empty);
        Assert.That(
            options.InitialCluster.Select(m => (m.Name, m.Datacenter, m.Role, m.PeerUrls[0])),
            Is.EqualTo(
                new[] { ("a", "east", MemberRole.Voter, "http://a:1"), ("b", "b", MemberRole.Standby, "http://b:1") }
            )
        );
    }

    [Test]
    public void Tls_binds_with_the_names_that_etcd_uses()
    {
        TlsOptions tls = Bind(
            """{"Loom":{"PeerTls":{"CertificateFile":"c","KeyFile":"k","ClientCertificateRequired":"true","AllowedCommonNames":["a","b"],"Protocols":"TLS1.3","CipherSuites":"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"}}}""",
            out string faults
        ).PeerTls!;
        Assert.That(faults, Is.Empty);
        Assert.That(
            (
                tls.CertificateFile,
                tls.KeyFile,
                tls.ClientCertificateRequired,
                string.Join(',', tls.AllowedCommonNames),
                tls.Protocols,
                tls.CipherSuites.Single().ToString()
            ),
            Is.EqualTo(("c", "k", true, "a,b", SslProtocols.Tls13, "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"))
        );
    }

    [TestCase(
        """{"Loom":{"InitialClusters":"a=http://a:1"}}""",
        "Loom:InitialClusters is not a setting of Loom: did you mean InitialCluster?"
    )]
    [TestCase("""{"Loom":{"data-directory":"x"}}""", "did you mean DataDirectory?")]
    [TestCase(
        """{"Loom":{"PeerTls":{"CertFile":"x"}}}""",
        "Loom:PeerTls:CertFile is not a setting of TLS: use one of CertificateFile, KeyFile"
    )]
    [TestCase(
        """{"Loom":{"InitialCluster":[{"Name":"a","PeerUrl":"http://a:1"}]}}""",
        "Loom:InitialCluster:0:PeerUrl is not a setting of a member: did you mean PeerUrls?"
    )]
    [TestCase(
        """{"Loom":{"InitialCluster":"a"}}""",
        "Loom:InitialCluster has 'a', which is not name@datacenter=url: write each member as name@datacenter=http://host:port."
    )]
    [TestCase(
        """{"Loom":{"RequestTimeout":"5"}}""",
        "Loom:RequestTimeout is '5': use a duration such as 5s, 100ms or 00:00:05."
    )]
    [TestCase("""{"Loom":{"QuotaBytes":"8 GB"}}""", "Loom:QuotaBytes is '8 GB': use a whole number.")]
    [TestCase("""{"Loom":{"Name":["a"]}}""", "Loom:Name is a section: write its value as text.")]
    [TestCase("""{"loom-store":{"Name":"a"}}""", "The configuration has no settings under Loom")]
    [TestCase("""{"Loom":{}}""", "The configuration has no settings under Loom")]
    public void What_is_no_setting_ends_the_start_with_its_path(string json, string fault)
    {
        Bind(json, out string faults);
        Assert.That(faults, Does.Contain(fault));
    }

    /// <summary>A certificate of any public CA would do, and anyone gets one.</summary>
    [TestCase("", false)]
    [TestCase(""","TrustedCaFile":"ca.crt" """, true)]
    [TestCase(""","AllowedHostNames":"db.example" """, true)]
    public void Certificates_of_members_that_are_asked_for_need_a_CA(string more, bool starts)
    {
        LoomOptions options = Bind(
            "{\"Loom\":{\"PeerTls\":{\"CertificateFile\":\"c\",\"KeyFile\":\"k\",\"ClientCertificateRequired\":true"
                + more
                + "}}}",
            out string faults
        );
        Assert.That(faults, Is.Empty);
        Assert.That(
            string.Join(' ', options.Errors()),
            starts ? Is.Empty : Does.Contain("name the CA of the members' certificates in TrustedCaFile")
        );
    }

    private static IEnumerable<string> Names(Type options) =>
        options
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.CanWrite && property.PropertyType != typeof(IConfigurationSection))
            .Select(property => property.Name);

    private static LoomOptions Bind(string json, out string faults)
    {
        using MemoryStream stream = new(Encoding.UTF8.GetBytes(json));
        LoomConfiguration binder = new(new ConfigurationBuilder().AddJsonStream(stream).Build().GetSection("Loom"));
        LoomOptions options = new();
        binder.Bind(options);
        faults = string.Join('\n', binder.Validate(null, options).Failures ?? []);
        return options;
    }
}
