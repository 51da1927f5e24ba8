using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.Server.Tests.Doctor;

/// <summary>The facts of a healthy cluster, for a test to spoil. Its members are named a, b, c and so on.</summary>
internal sealed class Patient
{
    public const long MiB = 1 << 20;

    public static readonly DateTimeOffset Now = new(2030, 6, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="datacenters">One for each voter; none: three voters in three datacenters.</param>
    public Patient(params string[] datacenters)
    {
        string[] places = datacenters.Length > 0 ? datacenters : ["east", "west", "south"];
        string[] names = [.. places.Select((_, i) => ((char)('a' + i)).ToString())];
        Cluster = new ClusterReport
        {
            ClusterId = "1",
            AskedMember = "a",
            Members = [.. names.Select((name, i) => Healthy(name, places[i], names))],
        };
    }

    public ClusterReport Cluster { get; }

    public Observations Seen => new([new EndpointReport("a:2379", EndpointState.Responds, "1")], Cluster);

    /// <summary>Each finding as "severity code members".</summary>
    public string[] Findings => Lines(Seen);

    public MemberReport this[string name] => Member(name).Facts!;

    public static string[] Lines(Observations seen) =>
        [
            .. Diagnosis
                .Of(seen)
                .Select(one => $"{one.Severity} {one.Check.Code} {string.Join(',', one.Members.Order())}".TrimEnd()),
        ];

    public static CertificateReport Certificate(double daysOld, double daysLeft) =>
        new()
        {
            Use = "peer certificate",
            NotBefore = Now.AddDays(-daysOld),
            NotAfter = Now.AddDays(daysLeft),
        };

    public ExaminedMember Member(string name) => Cluster.Members.Single(member => member.Name == name);

    public LinkReport Link(string from, string to) => this[from].Root!.Links.Single(link => link.To == to);

    public void Everywhere(Action<MemberReport> change) =>
        Cluster.Members.Select(member => member.Facts).OfType<MemberReport>().ToList().ForEach(change);

    public void Disconnect(string from, string to, string? problem = null)
    {
        LinkReport link = Link(from, to);
        (link.IsConnected, link.HasAnswered, link.Problem) = (false, false, problem);
        (link.RoundTripMilliseconds, link.ClockOffsetMilliseconds) = (null, null);
    }

    /// <summary>It gives the asked member no facts. What the others say of it stays.</summary>
    public void Silence(string name, bool isHeard) =>
        (Member(name).Facts, Member(name).IsHeard, Member(name).Problem) = (null, isHeard, $"{name} is silent.");

    public void Kill(string name)
    {
        Silence(name, isHeard: false);
        foreach (ExaminedMember other in Cluster.Members.Where(member => member.Facts is not null))
        {
            Disconnect(other.Name, name, "refused");
        }
    }

    public void MoveClock(string name, double milliseconds, double error = 1)
    {
        foreach (LinkReport link in this[name].Root!.Links)
        {
            link.ClockOffsetMilliseconds -= milliseconds;
            Link(link.To, name).ClockOffsetMilliseconds += milliseconds;
            link.ClockErrorMilliseconds = Link(link.To, name).ClockErrorMilliseconds = error;
        }
    }

    /// <summary>The other clocks keep their rate.</summary>
    public void SpeedClock(string name, double percent, double error = 0.2)
    {
        foreach (LinkReport link in this[name].Root!.Links)
        {
            (link.ClockFasterPercent, Link(link.To, name).ClockFasterPercent) = (-percent, percent);
            link.ClockFasterErrorPercent = Link(link.To, name).ClockFasterErrorPercent = error;
        }
    }

    /// <summary>Turns read leases on.</summary>
    public Patient WithLeases(params string[] holders)
    {
        Everywhere(member => member.ReadLeaseMilliseconds = 1000);
        Array.ForEach(holders, holder => this[holder].HoldsReadLease = true);
        return this;
    }

    /// <summary>A minute in which one member read. Both figures are for a second.</summary>
    public Patient WithLoad(string reader, long reads, long writes)
    {
        Everywhere(member => member.Root!.Load = new LoadReport(60, 0, 0, 60 * writes));
        this[reader].Root!.Load = this[reader].HoldsReadLease
            ? this[reader].Root!.Load with
            {
                LocalReads = 60 * reads,
            }
            : this[reader].Root!.Load with
            {
                LeaderReads = 60 * reads,
            };
        return this;
    }

    // The names are hexadecimal digits, and serve as ids too.
    private static ExaminedMember Healthy(string name, string datacenter, string[] all) =>
        new()
        {
            Id = name,
            Name = name,
            Datacenter = datacenter,
            Role = "voter",
            IsHeard = true,
            Facts = new MemberReport
            {
                Version = "1.0.0",
                MemberId = Convert.ToUInt64(name, 16),
                Role = name == "a" ? "leader" : "follower",
                LeaderId = 0xa,
                SizeInUseBytes = 100 * MiB,
                QuotaBytes = 2000 * MiB,
                Activity = new(),
                Root = new RootReport
                {
                    Time = Now,
                    UsersEnabled = false,
                    GaveBackup = true,
                    Port = new PortReport { Settings = new() { ["max-request-bytes"] = "1572864" } },
                    Disk = new DiskReport
                    {
                        FileSystem = "ext4",
                        FreeBytes = 50_000 * MiB,
                        TotalBytes = 5_000_000 * MiB,
                        MinFreeBytes = 64 * MiB,
                    },
                    Flushes = 64,
                    FlushMilliseconds = 2,
                    Process = new ProcessReport
                    {
                        ResidentBytes = 200 * MiB,
                        MemoryLimitBytes = 1000 * MiB,
                        RecordMemoryBytes = 96 * MiB,
                        OpenFiles = 100,
                        FileLimit = 10_000,
                    },
                    Certificates = [Certificate(100, 265)],
                    ElectionTimeoutMilliseconds = 1000,
                    Settings = new() { ["ElectionTimeout"] = "1 s", ["DataDirectory"] = "/data/" + name },
                    Links = [.. all.Where(other => other != name).Select(GoodLink)],
                },
            },
        };

    private static LinkReport GoodLink(string to) =>
        new()
        {
            To = to,
            IsConnected = true,
            HasAnswered = true,
            RoundTripMilliseconds = 80,
            ClockOffsetMilliseconds = 0,
            ClockErrorMilliseconds = 40,
            ClockFasterPercent = 0,
            ProtocolVersion = 3,
        };
}
