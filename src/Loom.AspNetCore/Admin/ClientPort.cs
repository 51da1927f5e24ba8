using System.Diagnostics.Metrics;
using System.Text;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Metrics;
using Loom.Raft;
using Loom.Raft.Diagnostics;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Connects the client port to the diagnostics of its member. It adds the port's facts to the member's reports, serves
/// the member's metrics to other members, and monitors the port's certificates.
/// </summary>
internal sealed class ClientPort(
    ILoomReplica store,
    ApiSettings settings,
    NodeAddresses addresses,
    NodeMetrics metrics,
    ILoggerFactory loggers
) : IClientPort, IDisposable
{
    private readonly List<IDisposable> responses = [];
    private volatile CertificateMonitor? monitor;
    private Func<PortReport>? examine;
    private MemberInspector? inspector;

    public IReadOnlyList<string> Warnings => monitor?.Warnings ?? [];

    /// <inheritdoc cref="CertificateMonitor.Expired"/>
    public string? Expired => monitor?.Expired;

    public IReadOnlyList<string> UrlsOf(Member member, RaftNodeStatus raft) => addresses.Of(member, raft);

    public PortReport? Examine() => examine?.Invoke();

    /// <summary>
    /// Registers the client port with the store, so that the doctor can get the port's facts and metrics, and starts to
    /// monitor its certificates. Call it once, when the store is open.
    /// </summary>
    /// <param name="facts">Returns the facts about the port that the doctor checks.</param>
    /// <param name="certificates">Returns the certificates that the port uses now. It is null if the port has no
    /// TLS.</param>
    public void Start(Func<PortReport> facts, Func<IReadOnlyList<CertificateReport>>? certificates)
    {
        if (certificates is not null)
        {
            MeterOptions meter = new("Loom.Server")
            {
                Tags =
                [
                    new(MemberMeter.DirectoryTag, Path.GetFullPath(store.ObserverFolder() ?? settings.DataDirectory)),
                ],
            };
            ILogger log = loggers.CreateLogger("Loom.Server.Tls");
            responses.Add(
                monitor = new CertificateMonitor("client", certificates, new Meter(meter), log, TimeProvider.System)
            );
        }

        try
        {
            responses.Add(
                store.Cluster.Rpc.Handle(DoctorRpc.Metrics, async (_, _) =>
                    Encoding.UTF8.GetBytes(await metrics.TextAsync())
                )
            );

            // Get the inspector before setting either field, because that throws if the store is not open.
            MemberInspector? storeInspector = store.Inspector();
            examine = facts;
            inspector = storeInspector;
            inspector?.Port = this;
        }
        catch (InvalidOperationException)
        {
            // In tests, two hosts may serve one replica. The first one responds.
        }
    }

    public void Dispose()
    {
        inspector?.Port = null;
        responses.ForEach(response => response.Dispose());
    }
}
