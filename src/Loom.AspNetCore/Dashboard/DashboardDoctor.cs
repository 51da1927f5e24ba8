using System.Text.Json.Nodes;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Shows the findings of <c>loom doctor</c> on the dashboard, with each member's backups and certificates. They name
/// paths and settings, so only root may see them or cause an examination.
/// </summary>
internal sealed class DashboardDoctor(ILoomReplica store, CancellationToken stopping)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly SharedResult<(ClusterReport Facts, DateTimeOffset Time)> examination = new(
        async () => (await InspectionService.GatherAsync(store, DoctorRpc.UsualWait, stopping), DateTimeOffset.UtcNow),
        Lifetime,
        TimeProvider.System
    );

    public async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        (ClusterReport facts, DateTimeOffset time) = await examination.GetAsync(call.Token);
        if (facts.IsOfObserver)
        {
            return new JsonObject { ["observer"] = true };
        }

        IReadOnlyList<Examined> examined = new ClusterView(facts).Examined;
        return new JsonObject
        {
            ["time"] = time.ToUnixTimeMilliseconds(),
            ["members"] = facts.Members.Count,
            ["examined"] = examined.Count,
            ["findings"] = DashboardCall.List(Diagnosis.Of(new Observations([], facts)).Select(Describe)),
            ["backups"] = DashboardCall.List(examined.Select(BackupsOf).OfType<JsonObject>()),
            ["certificates"] = DashboardCall.List(
                examined.SelectMany(one => SecurityRules.CertificatesOf(one.Member).Select(file => Describe(one, file)))
            ),
        };
    }

    public static JsonObject Describe(Finding finding) =>
        new()
        {
            ["severity"] = finding.Severity.ToString().ToLowerInvariant(),
            ["code"] = finding.Check.Code,
            ["title"] = finding.Check.Title,
            ["members"] = DashboardCall.List(finding.Members.Select(name => (JsonNode)name)),
            ["seen"] = finding.Seen,
            ["fix"] = finding.Check.Fix,
        };

    /// <summary>Describes a member's archive, or returns null if the member has no place for backups.</summary>
    private static JsonObject? BackupsOf(Examined one) =>
        one.Root.Archive is not { } archive
            ? null
            : new JsonObject
            {
                ["member"] = one.Name,
                ["writer"] = archive.Writer,
                ["place"] = archive.Place,
                ["encrypted"] = one.Root.Settings.GetValueOrDefault(nameof(LoomOptions.BackupKeyFile), "").Length > 0,
                ["from"] = archive.From?.ToUnixTimeMilliseconds(),
                ["behind"] = archive.UnarchivedSeconds,
                ["problem"] = archive.Warning() ?? archive.Damage ?? archive.KeyProblem,
            };

    private static JsonObject Describe(Examined one, CertificateReport certificate)
    {
        bool isRead = certificate.Problem is null;
        return new()
        {
            ["member"] = one.Name,
            ["use"] = certificate.Use,
            ["subject"] = certificate.Subject,
            ["file"] = certificate.File,
            ["expires"] = isRead ? certificate.NotAfter.ToUnixTimeMilliseconds() : null,
            ["left"] = isRead ? (certificate.NotAfter - one.Root.Time).TotalSeconds : null,
            ["finding"] = SecurityRules.Check(one, certificate)?.Check.Code,
        };
    }
}
