using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Metrics;
using Loom.Raft.Diagnostics;
using Loom.Store;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>Handles the requests about the client port, and watches its certificates. The store handles all others itself.</summary>
internal sealed class PortRpcHandlers(
    ILoomReplica store,
    ApiSettings settings,
    NodeMetrics metrics,
    ILoggerFactory loggers
) : IDisposable
{
    /// <summary>Response: <see cref="Warnings"/> in UTF-8, one a line.</summary>
    public const string WarningsTopic = "loom.port.warnings";

    private readonly List<IDisposable> responses = [];
    private volatile CertificateMonitor? monitor;

    /// <summary>What an operator should mend about this port.</summary>
    public IReadOnlyList<string> Warnings => monitor?.Warnings ?? [];

    /// <summary>To be called once, when the store is open.</summary>
    /// <param name="facts">For the doctor.</param>
    /// <param name="certificates">Those that the port uses now. Null: it speaks cleartext.</param>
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
            Handle(WarningsTopic, () => Encoding.UTF8.GetBytes(string.Join('\n', Warnings)));
            Handle(DoctorRpc.Port, () => JsonSerializer.SerializeToUtf8Bytes(facts(), ReportJson.Default.PortReport));
            responses.Add(
                store.Cluster.Rpc.Handle(DoctorRpc.Metrics, async (_, _) =>
                    Encoding.UTF8.GetBytes(await metrics.TextAsync())
                )
            );
        }
        catch (InvalidOperationException)
        {
            // In tests, two hosts may serve one replica. The first one responds.
        }
    }

    public void Dispose() => responses.ForEach(response => response.Dispose());

    private void Handle(string topic, Func<byte[]> response) =>
        responses.Add(store.Cluster.Rpc.Handle(topic, (_, _) => ValueTask.FromResult(response())));
}
