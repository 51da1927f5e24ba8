namespace Loom.Core.Values;

/// <summary>
/// Runs the round-trip test of a value for one serializer, so that no data is lost silently. The test reads the written
/// bytes back, and compares the copy with the value. So it needs no knowledge of what a serializer can do, and also
/// finds a fault that only some values have.
/// </summary>
/// <param name="declared">The type as which values are read.</param>
internal abstract class ValueFormat(Type declared)
{
    /// <summary>
    /// Whether every serialized value is read back and compared, even one that <see cref="PlainValues"/> knows to be
    /// safe. A store of Loom.Testing sets this for its process, because a serializer does not know its store. It
    /// changes no result unless <see cref="PlainValues"/> has a bug.
    /// </summary>
    public static bool ReadsAllBack { get; set; }

    public Type Declared => declared;

    /// <summary>The attribute with which this serializer leaves a member out, as error messages name it.</summary>
    public virtual string IgnoreAttribute => "[JsonIgnore], and a public one also with [NotMapped]";

    /// <summary>
    /// The advice in the error message for a member that has another value after it is serialized and read back.
    /// </summary>
    public virtual string FixOfMember => "Let your serializer write it and set it again.";

    /// <summary>The advice in the error message for a type of .NET whose state this serializer loses.</summary>
    public virtual string FixOfType => "Keep its value in a string, or in a type of your own.";

    /// <summary>
    /// Returns the advice in the error message for a value of a derived type that would be deserialized as its base
    /// type.
    /// </summary>
    public virtual string FixOfDerived(string baseType, string derived) =>
        $"Let your serializer read a {derived} back.";

    /// <summary>Whether the application has declared that a field is no part of a record in this format.</summary>
    public virtual bool Ignores(StateField field) => field.IsIgnored && !field.IsOnlyHidden;

    /// <summary>Returns the derived types that this format can store in the place of a type, as far as it knows them.</summary>
    public virtual IEnumerable<Type> DerivedTypesOf(Type type) => [];

    /// <summary>
    /// Whether code of the application writes a type. If so, the type's own <c>Equals</c> may accept a copy.
    /// </summary>
    public virtual bool HasConverter(Type type) => false;

    /// <summary>
    /// Returns whether deserializing these bytes is certain to restore the value, so that they need not be read back
    /// and compared.
    /// </summary>
    public virtual bool IsCertain(object value, byte[] bytes) => false;

    /// <summary>Serializes a value, and checks that deserializing the bytes restores it.</summary>
    /// <exception cref="NotSupportedException">The value would not come back. The message names the member.</exception>
    public byte[] WriteTested(object value)
    {
        byte[] bytes;
        try
        {
            bytes = Write(value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw ValueErrors.Refuse(Explain(value, exception), this);
        }

        if (ReadsAllBack || !IsCertain(value, bytes))
        {
            Test(value, bytes);
        }

        return bytes;
    }

    /// <summary>Reads the bytes of a value back, and compares the copy with it.</summary>
    /// <exception cref="NotSupportedException">The copy differs, or cannot be read. The message names the
    /// member.</exception>
    public void Test(object value, byte[] bytes)
    {
        Loss? loss;
        try
        {
            object? copy = Read(bytes);
            loss = StateComparer.CompareCopy(this, value, copy);
            if (loss is not null && copy is not null && TryFillCaches(copy))
            {
                loss = StateComparer.CompareCopy(this, value, copy);
            }
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            loss = Explain(value, exception);
        }

        if (loss is not null)
        {
            throw ValueErrors.Refuse(loss, this);
        }
    }

    /// <summary>Serializes a value without a test, to compare its bytes. Returns null if the serializer throws.</summary>
    public byte[]? TryWrite(object value)
    {
        try
        {
            return Write(value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The caller then compares the fields, whose difference says more than this exception.
            return null;
        }
    }

    protected abstract byte[] Write(object value);

    protected abstract object? Read(byte[] bytes);

    /// <summary>Finds the part of a value for which writing or reading has thrown, as far as the format can.</summary>
    protected virtual Loss Explain(object value, Exception exception) =>
        new(LossKind.Throws, declared, value.GetType()) { Cause = exception };

    /// <summary>
    /// Serializes the deserialized copy of a value before the two are compared, and returns whether that worked.
    /// Writing the original has called its getters, which may have filled caches, so the copy gets the same chance.
    /// </summary>
    private bool TryFillCaches(object copy) => TryWrite(copy) is not null;
}
