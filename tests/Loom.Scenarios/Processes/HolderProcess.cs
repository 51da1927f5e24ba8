using System.Globalization;
using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>A real process of <see cref="HolderProgram"/>.</summary>
internal sealed class HolderProcess(string name, string directory, int[] ports, int timeToLiveSeconds, bool isFenced)
    : WatchedProcess
{
    public string Name => name;

    public void Start() =>
        Start(
            "dotnet",
            typeof(HolderProgram).Assembly.Location,
            "holder",
            name,
            directory,
            string.Join(',', ports),
            timeToLiveSeconds.ToString(CultureInfo.InvariantCulture),
            isFenced ? "fenced" : "plain"
        );

    /// <summary>The end of its input: it gives the lock back and closes its member.</summary>
    public Task EndAsync()
    {
        CloseInput();
        return WaitForExitAsync();
    }
}
