using Loom.Testing;

namespace Loom.TestNodes;

/// <summary>A <see cref="LoomTestProcess"/> that may reach its cluster through a client.</summary>
internal sealed class SuiteProcess(LoomTestProcess simulated, LoomClient? client)
{
    public LoomTestProcess Simulated => simulated;

    public ILoomStore Store => client ?? (ILoomStore)simulated.Store;

    /// <inheritdoc cref="LoomTestProcess.Kill"/>
    public void Kill()
    {
        // A closed client releases nothing either.
        client?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        simulated.Kill();
    }

    /// <inheritdoc cref="LoomTestProcess.Pause"/>
    public void Pause() => simulated.Pause();

    /// <inheritdoc cref="LoomTestProcess.ResumeAsync"/>
    public Task ResumeAsync() => simulated.ResumeAsync();
}
