using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Runs the doctor on a cluster that a test damages. All calls go to the first member.</summary>
internal static class DoctorCalls
{
    /// <summary>Repeats a command until it succeeds: a fault may have cost the cluster its leader.</summary>
    public static Task LoomAsync(this ProcessCluster cluster, params string[] arguments) =>
        Wait.UntilAsync(
            () => CommandRun.OfAsync([.. arguments, "--endpoints", cluster.Members[0].Endpoint]),
            run => run.Code == 0
        );

    public static Task<DoctorRun> DoctorUntilAsync(this ProcessCluster cluster, Func<DoctorRun, bool> isGood) =>
        DoctorRun.UntilAsync(isGood, "--endpoints", cluster.Members[0].Endpoint);

    /// <summary>The doctor names none of the findings, the fault is made, and then it names all of them.</summary>
    public static async Task<DoctorRun> SeedAsync(
        this ProcessCluster cluster,
        Func<Task> fault,
        params string[] findings
    )
    {
        int started = cluster.Members.Count(member => member.ShouldRun);
        await cluster.DoctorUntilAsync(run => run.Examined == started && !findings.Any(run.Findings.Contains));
        await fault();
        return await cluster.DoctorUntilAsync(run => run.Names(findings));
    }

    public static Task<DoctorRun> SeedAsync(this ProcessCluster cluster, Action fault, params string[] findings) =>
        cluster.SeedAsync(
            () =>
            {
                fault();
                return Task.CompletedTask;
            },
            findings
        );
}
