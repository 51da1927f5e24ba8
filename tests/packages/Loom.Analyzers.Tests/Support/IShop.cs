namespace Loom.Analyzers.Tests.Support;

/// <summary>The outside world of a snippet that runs.</summary>
public interface IShop
{
    /// <summary>A value that a story can change while the job waits.</summary>
    int Price { get; }

    /// <summary>A list whose order a story can change while the job waits.</summary>
    IReadOnlyList<string> Payees { get; }

    /// <summary>Notes an action and returns it, or fails if the story says so.</summary>
    Task<string> DoAsync(string action);
}
