using System.Text.Json;
using Loom.AspNetCore.Admin;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>One run of <c>loom doctor -o json</c>.</summary>
/// <param name="Run">Its exit code and output.</param>
/// <param name="Findings">Each as its code and the names of its members: "link-cut south,west".</param>
/// <param name="Facts">Null: it got none.</param>
internal sealed record DoctorRun(CommandRun Run, string[] Findings, ClusterReport? Facts)
{
    /// <summary>What a healthy cluster may show on a machine that is small, full or in a container.</summary>
    public static string[] OfThisMachine { get; } =
    ["disk-slow", "disk-low", "data-not-local", "data-in-memory", "memory-low", "file-limit-low"];

    public int Examined => Facts?.Members.Count(member => member.Facts is not null) ?? 0;

    public bool IsWell(int members) =>
        Examined == members && Findings.All(finding => OfThisMachine.Contains(finding.Split(' ')[0]));

    public bool Names(params string[] findings) => findings.All(Findings.Contains);

    public static async Task<DoctorRun> OfAsync(params string[] arguments) =>
        Read(await CommandRun.OfAsync(["doctor", "-o", "json", .. arguments]));

    public static DoctorRun Read(CommandRun run)
    {
        if (run.Output.Length == 0)
        {
            return new DoctorRun(run, [], null);
        }

        JsonElement json = JsonElement.Parse(run.Output);
        return new DoctorRun(
            run,
            [.. json.GetProperty("findings").EnumerateArray().Select(Line)],
            json.GetProperty("facts").Deserialize(ClusterReportJson.Default.ClusterReport)
        );
    }

    /// <summary>A busy machine may spoil a run, so the doctor is asked until its response is good.</summary>
    public static Task<DoctorRun> UntilAsync(Func<DoctorRun, bool> isGood, params string[] arguments)
    {
        // The usual wait first: a frozen member takes all of it.
        int tries = 0;
        return Wait.UntilAsync(
            () => OfAsync([.. arguments, "--wait", tries++ < 5 ? "2s" : "8s"]),
            isGood,
            run => $"{string.Join("; ", run.Findings)}\n{run.Run}"
        );
    }

    private static string Line(JsonElement finding)
    {
        IEnumerable<string?> members = finding.GetProperty("members").EnumerateArray().Select(name => name.GetString());
        return $"{finding.GetProperty("code")} {string.Join(',', members.Order(StringComparer.Ordinal))}".TrimEnd();
    }
}
