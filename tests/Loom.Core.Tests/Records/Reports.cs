namespace Loom.Core.Tests.Records;

/// <summary>Reports at once, where <see cref="Progress{T}"/> would do so later on another thread.</summary>
internal sealed class Reports(Action<long> report) : IProgress<long>
{
    public void Report(long value) => report(value);
}
