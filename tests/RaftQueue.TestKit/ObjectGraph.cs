using System.Reflection;
using System.Runtime.InteropServices;

namespace RaftQueue.TestKit;

/// <summary>
/// Computes the managed memory that objects retain by following their fields. Unlike <see cref="GC.GetTotalMemory"/>, the result
/// does not depend on other threads, on shared pools or on when the garbage collector ran.
/// </summary>
public sealed class ObjectGraph
{
    private const BindingFlags DeclaredFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly Dictionary<Type, FieldInfo[]> _fields = [];
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<object> _pending = new();

    /// <summary>
    /// Returns the bytes of the objects that are reachable from <paramref name="roots"/> and that no earlier call has counted.
    /// To exclude shared objects from a measurement, add them first.
    /// </summary>
    public long Add(params object[] roots)
    {
        long bytes = 0;
        foreach (object root in roots)
            Visit(root, typeof(object));
        while (_pending.TryPop(out object? next))
        {
            bytes += SizeOf(next);
            if (next is not Array array)
                VisitFields(next);
            else if (array.GetType().GetElementType() is { } element && HasReferences(element))
                foreach (object? item in array)
                    Visit(item, element);
        }

        return bytes;
    }

    /// <summary>
    /// Returns the heap size of an object, read from its CoreCLR method table. The table starts with the element size (16 bits)
    /// and stores the base size at offset 4.
    /// </summary>
    private static long SizeOf(object value)
    {
        nint table = value.GetType().TypeHandle.Value;
        long elements = value switch
        {
            Array array => array.LongLength,
            string text => text.Length,
            _ => 0,
        };
        long bytes = Marshal.ReadInt32(table, 4) + (elements * (ushort)Marshal.ReadInt16(table));
        return (bytes + nint.Size - 1) / nint.Size * nint.Size;
    }

    /// <summary>
    /// Schedules an object to be counted. For a struct, only its fields are followed, because its size is part of its
    /// container's. Reflection objects are skipped, because the runtime owns them.
    /// </summary>
    private void Visit(object? value, Type declared)
    {
        if (value is null or MemberInfo)
            return;
        if (declared.IsValueType)
            VisitFields(value);
        else if (_seen.Add(value))
            _pending.Push(value);
    }

    private void VisitFields(object value)
    {
        foreach (FieldInfo field in ReferenceFieldsOf(value.GetType()))
            Visit(field.GetValue(value), field.FieldType);
    }

    private bool HasReferences(Type type) =>
        !(type.IsPrimitive || type.IsPointer || type.IsFunctionPointer)
        && (!type.IsValueType || ReferenceFieldsOf(type).Length > 0);

    private FieldInfo[] ReferenceFieldsOf(Type type)
    {
        if (_fields.TryGetValue(type, out FieldInfo[]? known))
            return known;
        FieldInfo[] inherited = type.BaseType is { } parent ? ReferenceFieldsOf(parent) : [];
        return _fields[type] = [.. inherited, .. type.GetFields(DeclaredFields).Where(field => HasReferences(field.FieldType))];
    }
}
