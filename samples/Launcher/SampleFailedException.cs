namespace LoomSamples;

/// <summary>The claim of a sample did not hold, or the sample could not run. The message says which.</summary>
public sealed class SampleFailedException(string message) : Exception(message);
