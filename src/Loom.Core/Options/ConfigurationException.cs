namespace Loom.Core.Options;

/// <summary>
/// Reports a setting that cannot work. The message names one problem, and <see cref="Fix"/> says what to do.
/// </summary>
internal sealed class ConfigurationException(string problem, string fix) : Exception(problem)
{
    public string Fix { get; } = fix;
}
